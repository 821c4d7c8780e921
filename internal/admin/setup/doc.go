// Package setup generates the files of a secured cluster: a certificate authority (CA), a
// certificate and a server.properties for each node, and client configurations for each user.
//
// Clients use SCRAM over TLS on a dedicated listener. Brokers and controllers authenticate each
// other by certificate. ACLs are enforced, and the administrator and the nodes are super users.
//
// The file secure.json in the output directory stores the nodes, the users and their passwords.
// Each run regenerates the other files from it, but keeps the passwords in existing client files.
// The CA's key and certificate are never replaced.
package setup
