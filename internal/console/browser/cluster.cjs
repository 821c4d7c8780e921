// @ts-check
// A cluster of three processes for the browser tests, with logins, ACLs, a registry and an object
// store. The variable ODRADEK names the binary.

const {execFile, spawn} = require("node:child_process");
const {randomBytes} = require("node:crypto");
const {once} = require("node:events");
const fs = require("node:fs");
const net = require("node:net");
const os = require("node:os");
const path = require("node:path");
const readline = require("node:readline");

const binary = process.env.ODRADEK ?? "odradek";
const password = "sesame";
const login = `org.apache.kafka.common.security.scram.ScramLoginModule required username="admin" password="${password}";`;

/** @returns {Promise<number>} */
async function freePort() {
  const server = net.createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const {port} = /** @type {net.AddressInfo} */ (server.address());
  await server[Symbol.asyncDispose]();
  return port;
}

/** @typedef {{child: import("node:child_process").ChildProcess, kafka: string, url: string}} Node */

class Cluster {
  dir = fs.mkdtempSync(path.join(os.tmpdir(), "odradek-console-"));
  /** @type {Node[]} in the order of their IDs, from 1 */
  nodes = [];

  async start() {
    process.on("exit", () => this.stop());
    const ports = await Promise.all([freePort(), freePort(), freePort()]);
    await Promise.all(ports.map((_, index) => this.#startNode(index + 1, ports)));
    this.write("admin.properties", {
      "bootstrap.servers": this.nodes[0].kafka,
      "security.protocol": "SASL_PLAINTEXT",
      "sasl.mechanism": "SCRAM-SHA-512",
      "sasl.jaas.config": login,
      "schema.registry.url": new URL(this.nodes[0].url).origin,
      "basic.auth.credentials.source": "SASL_INHERIT",
    });
    await this.#addData();
  }

  stop() {
    for (const {child} of this.nodes.filter(Boolean)) child.kill("SIGKILL");
    fs.rmSync(this.dir, {recursive: true, force: true, maxRetries: 5});
  }

  /**
   * write creates a file from a text or from properties, and returns its path.
   * @param {string} name
   * @param {string | Record<string, unknown>} content
   */
  write(name, content) {
    const lines = typeof content === "string" ? [content] : Object.entries(content).map(pair => pair.join("="));
    fs.writeFileSync(path.join(this.dir, name), lines.join("\n"));
    return path.join(this.dir, name);
  }

  /**
   * run runs a command as the user admin.
   * @param {string} line its arguments, separated by spaces
   * @param {string[]} [input] the lines of its standard input
   * @returns {Promise<string>} its output
   */
  run(line, input = []) {
    const env = {...process.env, ODRADEK_COMMAND_CONFIG: path.join(this.dir, "admin.properties")};
    return new Promise((resolve, reject) => {
      const child = execFile(binary, line.split(" "), {env}, (error, out) => (error ? reject(error) : resolve(out)));
      child.stdin?.on("error", () => {}).end(input.join("\n")); // The exit code reports a failure.
    });
  }

  /**
   * @param {number} id
   * @param {number[]} ports of the controllers
   */
  async #startNode(id, ports) {
    const users = ["admin", "reader"].map(name => `SCRAM-SHA-512=[name=${name},password=${password}]`);
    const config = this.write(`${id}.properties`, {
      "node.id": id,
      "process.roles": "broker,controller",
      "controller.quorum.voters": ports.map((port, index) => `${index + 1}@127.0.0.1:${port}`).join(),
      listeners: `SASL_PLAINTEXT://127.0.0.1:0,CONTROLLER://127.0.0.1:${ports[id - 1]}`,
      "inter.broker.listener.name": "SASL_PLAINTEXT",
      "sasl.enabled.mechanisms": "SCRAM-SHA-512",
      "sasl.mechanism.inter.broker.protocol": "SCRAM-SHA-512",
      "listener.name.sasl_plaintext.scram-sha-512.sasl.jaas.config": login,
      "initial.scram.users": users.join(),
      "authorizer.class.name": "org.apache.kafka.metadata.authorizer.StandardAuthorizer",
      "super.users": "User:admin;User:ANONYMOUS",
      "offsets.topic.num.partitions": 3,
      "remote.log.storage.url": `file://${this.dir}/store`,
      "remote.log.copy.lag.max.ms": 1,
      "remote.log.manager.task.interval.ms": 200,
      "metrics.listen": "127.0.0.1:0",
      "schema.registry.enable": true,
      "console.enable": true,
    });
    const child = spawn(binary, ["serve", "--config", config, "--data", path.join(this.dir, `data-${id}`)]);
    const node = {child, kafka: "", url: ""};
    this.nodes[id - 1] = node;
    let log = "";
    for await (const line of readline.createInterface(child.stderr)) {
      log += `${line}\n`;
      node.kafka ||= line.match(/msg=serving addresses=\[([^\] ]*)/)?.[1] ?? "";
      node.url ||= line.match(/msg=console url=(\S*)/)?.[1] ?? "";
      if (node.kafka && node.url) break;
    }
    if (!node.kafka) throw new Error(`node ${id} has exited:\n${log}`);
    child.stderr.resume();
  }

  async #addData() {
    const orders = Array.from({length: 600}, (_, id) =>
      JSON.stringify({
        partition: id % 3,
        timestamp: Date.UTC(2026, 11, 30, 12, 0, id),
        key: `order-${id}`,
        value: JSON.stringify({id, city: id % 2 ? "Praha" : "Brno", tags: ["web", id === 7 ? "promo" : "plain"]}),
      }),
    );
    const letter = ["topic=orders", "partition=0", "offset=0", "group=billing"].map(h => `--header=__dlq.errors.${h}`);
    const invoice = this.write("invoice.avsc", JSON.stringify(invoiceSchema()));
    const move = {version: 1, partitions: [{topic: "bulk", partition: 0, replicas: [3]}]};
    // Despite the throttle, a batch is copied every ten seconds or so. These outlast the tests.
    const noise = Array(40).fill(randomBytes(600_000).toString("base64"));
    /** @type {(...steps: (string | [string, string[]])[]) => Promise<void>} */
    const inTurn = async (...steps) => {
      for (const step of steps) await (typeof step === "string" ? this.run(step) : this.run(...step));
    };
    await Promise.all([
      inTurn(
        "topic create orders --partitions 3 --config retention.ms=-1",
        ["produce orders --input json", orders],
        "group --reset-offsets --group billing --topic orders --to-earliest --execute",
      ),
      inTurn("topic create archive --partitions 2 --config remote.storage.enable=true", ["produce archive", ["old"]]),
      inTurn("topic create dlq", [`produce dlq ${letter.join(" ")}`, ["failed"]]),
      inTurn("topic create invoices", `schema register invoices-value --file ${invoice}`),
      inTurn(
        "topic create bulk --replica-assignment 2",
        ["produce bulk", noise],
        `reassign --execute --throttle 1024 --reassignment-json-file ${this.write("move.json", JSON.stringify(move))}`,
      ),
      inTurn(
        "acl --add --allow-principal User:reader --consumer --topic orders --group billing",
        `acl --add --allow-principal User:reader --operation read --resource-pattern-type prefixed --topic ${longName}`,
        "config alter --entity-type users --entity-name reader --add-config " +
          "producer_byte_rate=1048576,consumer_byte_rate=20971520,request_percentage=200,controller_mutation_rate=10",
      ),
    ]);
  }
}

/** A name that no column has room for. */
const longName = `${"com.example.logistics.".repeat(8)}eu-`;

/** @param {object[]} fields to add */
function invoiceSchema(...fields) {
  return {type: "record", name: "Invoice", fields: [{name: "id", type: "long"}, ...fields]};
}

module.exports = {Cluster, invoiceSchema, longName, password};
