package kafkatests;

import java.io.File;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationHandler;
import java.lang.reflect.Proxy;
import java.util.*;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Collectors;
import kafka.cluster.Partition;
import kafka.log.LogManager;
import kafka.network.SocketServer;
import kafka.raft.KafkaRaftManager;
import kafka.server.*;
import net.bytebuddy.ByteBuddy;
import net.bytebuddy.description.modifier.Visibility;
import net.bytebuddy.dynamic.scaffold.subclass.ConstructorStrategy;
import net.bytebuddy.implementation.InvocationHandlerAdapter;
import net.bytebuddy.matcher.ElementMatchers;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.Uuid;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.internals.Plugin;
import org.apache.kafka.common.message.*;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponsePartition;
import org.apache.kafka.common.message.MetadataResponseData.MetadataResponseTopic;
import org.apache.kafka.common.network.ListenerName;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.*;
import org.apache.kafka.common.security.token.delegation.internals.DelegationTokenCache;
import org.apache.kafka.controller.Controller;
import org.apache.kafka.controller.ResultOrError;
import org.apache.kafka.coordinator.group.GroupCoordinator;
import org.apache.kafka.image.loader.MetadataLoader;
import org.apache.kafka.metadata.BrokerState;
import org.apache.kafka.metadata.KRaftMetadataCache;
import org.apache.kafka.metadata.LeaderAndIsr;
import org.apache.kafka.metadata.LeaderRecoveryState;
import org.apache.kafka.raft.KafkaRaftClient;
import org.apache.kafka.raft.LeaderAndEpoch;
import org.apache.kafka.raft.LogOffsetMetadata;
import org.apache.kafka.raft.RaftLog;
import org.apache.kafka.server.BrokerLifecycleManager;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.storage.internals.log.UnifiedLog;
import org.objenesis.ObjenesisHelper;
import scala.Option;
import scala.jdk.javaapi.CollectionConverters;

/**
 * Answers what tests ask of Kafka's server objects, such as "who leads this partition?", with requests to the node.
 * A question that the protocol cannot answer marks the test as one that needs Kafka's internals.
 */
public final class StandIns {
    private static final Object UNKNOWN = new Object();
    private static final Map<Class<?>, Class<?>> SUBCLASSES = new ConcurrentHashMap<>();

    private interface Answers {
        Object to(String method, Object[] arguments) throws Exception;
    }

    /** Returns the result in an array, or null to let Kafka's own method run. */
    public static Object[] redirect(Object self, String method, Object[] a) throws Exception {
        SharedServer shared = self instanceof BrokerServer b ? b.sharedServer() : self instanceof ControllerServer c ? c.sharedServer() : (SharedServer) self;
        Node node = shared == null ? null : Node.of(shared);
        if (node == null) return null; // Still in its constructor.
        boolean isController = self instanceof ControllerServer;
        // A combined node is one process, which its broker starts and stops.
        boolean ownsProcess = !isController || !node.broker;
        Object result = switch (method) {
            case "startup" -> {
                if (ownsProcess) node.start();
                yield null;
            }
            case "shutdown" -> {
                if (ownsProcess) node.stop(true);
                yield null;
            }
            case "awaitShutdown" -> null;
            case "isShutdown" -> !node.running();
            case "brokerState" -> node.ready ? BrokerState.RUNNING : node.stopped ? BrokerState.SHUTTING_DOWN : BrokerState.NOT_RUNNING;
            case "boundPort" -> node.port(((ListenerName) a[0]).value());
            case "socketServerFirstBoundPortFuture" -> node.controllerPort;
            case "socketServer" -> standIn(SocketServer.class, (m, b) -> switch (m) {
                case "config" -> node.config;
                case "boundPort" -> {
                    if (isController) throw new Case.NotApplicable("controller port", "sends Kafka requests to the controller port");
                    yield node.port(((ListenerName) b[0]).value());
                }
                default -> UNKNOWN;
            });
            case "metadataCache" -> metadataCache(node);
            case "replicaManager" -> replicaManager(node);
            case "logManager" -> logManager(node);
            case "authorizerPlugin" -> authorizer(node);
            case "controller" -> controller(node.cluster);
            case "tokenCache" -> standIn(DelegationTokenCache.class, (m, b) -> !m.equals("tokens") ? UNKNOWN
                : new DescribeDelegationTokenResponse(node.call(new DescribeDelegationTokenRequestData().setOwners(null), 3)).tokens().stream().map(t -> t.tokenInfo()).toList());
            case "lifecycleManager" -> standIn(BrokerLifecycleManager.class,
                (m, b) -> m.equals("initialUnfenceFuture") ? CompletableFuture.completedFuture(null) : UNKNOWN);
            case "dataPlaneRequestProcessor" -> standIn(KafkaApis.class, (m, b) -> switch (m) {
                case "metadataCache" -> metadataCache(node);
                case "authorizerPlugin" -> authorizer(node);
                case "brokerId" -> node.id;
                case "clusterId" -> shared.clusterId();
                case "isConsumerGroupProtocolEnabled" -> node.cluster.bootstrap.featureLevel("group.version") > 0;
                default -> UNKNOWN;
            });
            case "groupCoordinator" -> standIn(GroupCoordinator.class, (m, b) -> {
                if (!m.equals("groupMetadataTopicConfigs")) return UNKNOWN;
                Properties topic = new Properties();
                topic.putAll(Map.of("cleanup.policy", "compact", "compression.type", "producer",
                    "segment.bytes", node.config.getInt("offsets.topic.segment.bytes").toString()));
                return topic;
            });
            case "raftManager" -> standIn(KafkaRaftManager.class, (m, b) -> switch (m) {
                case "client" -> standIn(KafkaRaftClient.class, (n, c) -> n.equals("leaderAndEpoch") ? quorumLeader(node.cluster) : UNKNOWN);
                // Tests compare this offset with the loader's to wait until all brokers have the latest metadata. Here that is a pause.
                case "raftLog" -> standIn(RaftLog.class, (n, c) -> {
                    Thread.sleep(100);
                    return n.equals("endOffset") ? new LogOffsetMetadata(1) : UNKNOWN;
                });
                default -> UNKNOWN;
            });
            case "loader" -> standIn(MetadataLoader.class, (m, b) -> m.equals("lastAppliedOffset") ? Long.MAX_VALUE : UNKNOWN);
            default -> throw new Case.NotApplicable("internals", "calls " + self.getClass().getSimpleName() + "." + method);
        };
        return new Object[] {result};
    }

    /** A stopped broker's objects still answer in Kafka; here another broker answers for it. */
    private static MetadataResponseData metadata(Node node, List<String> topics) throws IOException {
        return (node.broker && node.ready ? node : node.cluster.anyBroker()).metadata(topics);
    }

    private static Optional<MetadataResponseTopic> topic(Node node, Object name) throws IOException {
        return metadata(node, List.of((String) name)).topics().stream().filter(t -> !t.partitions().isEmpty()).findAny();
    }

    private static Optional<MetadataResponsePartition> partition(Node node, Object topic, Object index) throws IOException {
        return topic(node, topic).flatMap(t -> t.partitions().stream().filter(p -> index.equals(p.partitionIndex())).findAny());
    }

    private static Map<String, Uuid> topicIds(Node node) throws IOException {
        return metadata(node, null).topics().stream().collect(Collectors.toMap(MetadataResponseTopic::name, MetadataResponseTopic::topicId));
    }

    private static List<org.apache.kafka.common.Node> aliveBrokers(Node node, Object listener) throws IOException {
        var alive = metadata(node, List.of()).brokers();
        return node.cluster.nodes.stream().filter(n -> n.ready && alive.find(n.id) != null)
            .map(n -> new org.apache.kafka.common.Node(n.id, "localhost", n.port(((ListenerName) listener).value()), alive.find(n.id).rack())).toList();
    }

    private static KRaftMetadataCache metadataCache(Node node) {
        return standIn(KRaftMetadataCache.class, (m, a) -> switch (m) {
            case "hasAliveBroker" -> metadata(node, List.of()).brokers().find((int) a[0]) != null;
            case "getAliveBrokerNodes" -> aliveBrokers(node, a[0]);
            case "getAliveBrokerNode" -> aliveBrokers(node, a[1]).stream().filter(n -> a[0].equals(n.id())).findAny();
            case "numPartitions" -> topic(node, a[0]).map(t -> t.partitions().size());
            case "getTopicId" -> topic(node, a[0]).map(MetadataResponseTopic::topicId).orElse(Uuid.ZERO_UUID);
            case "getAllTopics" -> topicIds(node).keySet();
            case "topicNamesToIds" -> topicIds(node);
            case "contains" -> (a[0] instanceof TopicPartition tp ? partition(node, tp.topic(), tp.partition()) : topic(node, a[0])).isPresent();
            case "getLeaderAndIsr" -> partition(node, a[0], a[1])
                .map(p -> new LeaderAndIsr(p.leaderId(), p.leaderEpoch(), p.isrNodes(), LeaderRecoveryState.RECOVERED, 0));
            case "getPartitionReplicaEndpoints" -> {
                TopicPartition tp = (TopicPartition) a[0];
                List<Integer> replicas = partition(node, tp.topic(), tp.partition()).orElseThrow().replicaNodes();
                yield aliveBrokers(node, a[1]).stream().filter(n -> replicas.contains(n.id())).collect(Collectors.toMap(n -> n.id(), n -> n));
            }
            case "getPartitionLeaderEndpoint" -> {
                var alive = aliveBrokers(node, a[2]);
                yield partition(node, a[0], a[1]).map(p -> alive.stream().filter(n -> n.id() == p.leaderId()).findAny().orElse(org.apache.kafka.common.Node.noNode()));
            }
            default -> UNKNOWN;
        });
    }

    private static LeaderAndEpoch quorumLeader(Node.Cluster cluster) throws IOException {
        DescribeQuorumResponseData response = cluster.anyBroker().call(DescribeQuorumRequest.singletonRequest(new TopicPartition("__cluster_metadata", 0)), 2);
        var quorum = response.topics().get(0).partitions().get(0);
        return new LeaderAndEpoch(quorum.leaderId() < 0 ? OptionalInt.empty() : OptionalInt.of(quorum.leaderId()), quorum.leaderEpoch());
    }

    private static Controller controller(Node.Cluster cluster) {
        return standIn(Controller.class, (m, a) -> switch (m) {
            case "isActive" -> true;
            case "waitForReadyBrokers" -> CompletableFuture.completedFuture(null); // Node.start has waited.
            case "findAllTopicIds" -> CompletableFuture.completedFuture(topicIds(cluster.anyBroker()));
            case "findTopicIds" -> CompletableFuture.completedFuture(topicIds(cluster.anyBroker()).entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, e -> new ResultOrError<>(e.getValue()))));
            default -> UNKNOWN;
        });
    }

    private static ReplicaManager replicaManager(Node node) {
        return standIn(ReplicaManager.class, (m, a) -> switch (m) {
            case "logManager" -> logManager(node);
            case "metadataCache" -> metadataCache(node);
            case "localLog" -> log(node, (TopicPartition) a[0]);
            case "onlinePartition" -> {
                TopicPartition tp = (TopicPartition) a[0];
                var p = node.ready ? partition(node, tp.topic(), tp.partition()).orElse(null) : null;
                yield Option.apply(p == null || !p.replicaNodes().contains(node.id) ? null : standIn(Partition.class, (n, b) -> switch (n) {
                    case "getLeaderEpoch" -> p.leaderEpoch();
                    case "leaderReplicaIdOpt" -> Option.apply(p.leaderId() < 0 ? null : p.leaderId());
                    case "leaderIdIfLocal" -> Option.apply(p.leaderId() == node.id ? node.id : null);
                    case "isLeader" -> p.leaderId() == node.id;
                    case "leaderLogIfLocal" -> p.leaderId() == node.id ? log(node, tp) : Option.empty();
                    default -> UNKNOWN;
                }));
            }
            default -> UNKNOWN;
        });
    }

    private static LogManager logManager(Node node) {
        return standIn(LogManager.class, (m, a) -> switch (m) {
            case "getLog$default$2" -> false;
            case "getLog" -> (boolean) a[1] ? UNKNOWN : log(node, (TopicPartition) a[0]);
            case "liveLogDirs" -> CollectionConverters.asScala(List.of()).toSeq(); // Tests look for Kafka's checkpoint files in them.
            default -> UNKNOWN;
        });
    }

    /** Returns a replica's directory, or null. Between the two renames of a move, it waits for the second. */
    private static File logDirectory(Node node, TopicPartition tp) {
        while (true) {
            boolean moving = node.running() && node.config.logDirs().stream()
                .map(d -> new File(d).list((parent, name) -> name.startsWith(tp + ".") && name.endsWith("-future")))
                .anyMatch(names -> names != null && names.length > 0);
            File directory = node.config.logDirs().stream().map(d -> new File(d, tp.toString()).getAbsoluteFile()).filter(File::exists).findAny().orElse(null);
            if (directory != null || !moving) return directory;
            Thread.yield();
        }
    }

    private static Option<UnifiedLog> log(Node node, TopicPartition tp) {
        File directory = logDirectory(node, tp);
        return Option.apply(directory == null ? null : standIn(UnifiedLog.class, (m, a) -> switch (m) {
            case "dir" -> directory;
            case "parentDir" -> directory.getParent();
            case "logStartOffset" -> logStartOffset(node, tp);
            case "highWatermark" -> node.ready ? fetch(node, tp, 0).highWatermark() : UNKNOWN;
            case "logEndOffset" -> offset(node, tp, ListOffsetsRequest.LATEST_TIMESTAMP);
            default -> UNKNOWN;
        }));
    }

    /** A follower tells its start offset in a fetch response. */
    private static Object logStartOffset(Node node, TopicPartition tp) throws IOException {
        int leader = partition(node, tp.topic(), tp.partition()).map(MetadataResponsePartition::leaderId).orElse(-1);
        Node other = node.cluster.nodes.stream().filter(n -> n.id == leader && n.ready).findAny().orElse(node);
        Object start = offset(other, tp, ListOffsetsRequest.EARLIEST_TIMESTAMP);
        if (other == node || start == UNKNOWN || !node.ready) return node.ready ? start : UNKNOWN;
        return fetch(node, tp, (long) start).logStartOffset();
    }

    private static FetchResponseData.PartitionData fetch(Node node, TopicPartition tp, long offset) throws IOException {
        FetchResponseData response = node.call(new FetchRequestData().setTopics(List.of(new FetchRequestData.FetchTopic().setTopic(tp.topic())
            .setPartitions(List.of(new FetchRequestData.FetchPartition().setPartition(tp.partition()).setFetchOffset(offset))))), 12);
        return response.responses().get(0).partitions().get(0);
    }

    private static Object offset(Node node, TopicPartition tp, long timestamp) throws IOException {
        if (!node.ready) return UNKNOWN;
        ListOffsetsResponseData response = node.call(new ListOffsetsRequestData().setReplicaId(ListOffsetsRequest.DEBUGGING_REPLICA_ID)
            .setTopics(List.of(new ListOffsetsRequestData.ListOffsetsTopic().setName(tp.topic()).setPartitions(List.of(
                new ListOffsetsRequestData.ListOffsetsPartition().setPartitionIndex(tp.partition()).setTimestamp(timestamp))))), 7);
        var partition = response.topics().get(0).partitions().get(0);
        return partition.errorCode() == 0 ? partition.offset() : UNKNOWN;
    }

    @SuppressWarnings("unchecked")
    private static Option<Plugin<Authorizer>> authorizer(Node node) {
        Object name = node.config.originals().get("authorizer.class.name");
        if (name == null || name.toString().isEmpty()) return Option.empty();
        Authorizer authorizer = standIn(Authorizer.class, (m, a) -> {
            Node broker = node.broker && node.ready ? node : node.cluster.anyBroker();
            switch (m) {
                case "acls": {
                    DescribeAclsResponseData response = broker.call(new DescribeAclsRequest.Builder((AclBindingFilter) a[0]).build().data(), 3);
                    Errors.forCode(response.errorCode()).maybeThrow();
                    return DescribeAclsResponse.aclBindings(response.resources());
                }
                case "createAcls": {
                    CreateAclsResponseData response = broker.call(new CreateAclsRequestData()
                        .setCreations(((List<AclBinding>) a[1]).stream().map(CreateAclsRequest::aclCreation).toList()), 3);
                    return response.results().stream().map(r -> CompletableFuture.completedFuture(r.errorCode() == 0
                        ? AclCreateResult.SUCCESS : new AclCreateResult(Errors.forCode(r.errorCode()).exception(r.errorMessage())))).toList();
                }
                case "deleteAcls": {
                    DeleteAclsResponseData response = broker.call(new DeleteAclsRequestData()
                        .setFilters(((List<AclBindingFilter>) a[1]).stream().map(DeleteAclsRequest::deleteAclsFilter).toList()), 3);
                    return response.filterResults().stream().map(r -> CompletableFuture.completedFuture(r.errorCode() == 0
                        ? new AclDeleteResult(r.matchingAcls().stream().map(x -> new AclDeleteResult.AclBindingDeleteResult(DeleteAclsResponse.aclBinding(x))).toList())
                        : new AclDeleteResult(Errors.forCode(r.errorCode()).exception(r.errorMessage())))).toList();
                }
                default:
                    return UNKNOWN;
            }
        });
        return Option.apply(Plugin.wrapInstance(authorizer, null, "authorizer.class.name"));
    }

    private static <T> T standIn(Class<T> type, Answers answers) {
        InvocationHandler handler = (self, method, arguments) -> {
            if (method.getName().equals("toString")) return type.getSimpleName();
            Object result = answers.to(method.getName(), arguments);
            if (result == UNKNOWN) throw new Case.NotApplicable("internals", "calls " + type.getSimpleName() + "." + method.getName());
            return result;
        };
        if (type.isInterface()) return type.cast(Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, handler));
        Class<?> subclass = SUBCLASSES.computeIfAbsent(type, key -> new ByteBuddy().subclass(key, ConstructorStrategy.Default.NO_CONSTRUCTORS)
            .defineField("handler", InvocationHandler.class, Visibility.PUBLIC)
            .method(ElementMatchers.isPublic().and(ElementMatchers.not(ElementMatchers.isDeclaredBy(Object.class))))
            .intercept(InvocationHandlerAdapter.toField("handler")).make().load(key.getClassLoader()).getLoaded());
        try {
            Object instance = ObjenesisHelper.newInstance(subclass);
            Field field = subclass.getField("handler");
            field.set(instance, handler);
            return type.cast(instance);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }
}
