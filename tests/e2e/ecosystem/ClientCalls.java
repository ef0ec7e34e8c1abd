// Calls every public method of Admin, Producer, Consumer and ShareConsumer against one broker, and prints the outcomes as lines
// "STEP/PATH<tab>VALUE" for java_clients.py. Each client is behind a proxy that notes the methods that were called; the step
// "not called" lists the others. A default method runs on the proxy, so it counts together with the overloads that it calls.
//
// usage: ClientCalls CLIENT_PROPERTIES FIRST_LOG_DIR SECOND_LOG_DIR INSTANCE_ID_WAIT_MS

import java.io.FileReader;
import java.lang.reflect.*;
import java.time.Duration;
import java.util.*;
import java.util.concurrent.*;
import java.util.regex.Pattern;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.acl.*;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.metrics.*;
import org.apache.kafka.common.quota.*;
import org.apache.kafka.common.resource.*;
import org.apache.kafka.common.security.auth.KafkaPrincipal;
import org.apache.kafka.common.serialization.*;
import org.apache.kafka.common.utils.Time;

@SuppressWarnings({"deprecation", "removal"})
public class ClientCalls {
    static final Duration WAIT = Duration.ofSeconds(60);
    static final long T0 = 4_000_000_000_000L;  // the timestamp of the first record; retention never reaches it
    static final TopicPartition P0 = new TopicPartition("orders", 0), P1 = new TopicPartition("orders", 1),
        NO_PARTITION = new TopicPartition("orders", 9), NO_TOPIC = new TopicPartition("absent", 0);
    static final Uuid NO_ID = new Uuid(7, 7);
    static final KafkaMetric METRIC = new KafkaMetric(new Object(), new MetricName("m", "g", "", Map.of()),
        (Measurable) (config, now) -> 1, new MetricConfig(), Time.SYSTEM);
    /** Getters whose values differ between two runs against the same broker. Only "set" or "unset" is printed for them. */
    static final Set<String> VARYING = Set.of("memberId", "consumerId", "producerId", "clusterId", "tokenId", "hmac",
        "hmacAsBase64String", "issueTimestamp", "expiryTimestamp", "maxTimestamp", "transactionStartTimeMs", "lastTimestamp",
        "lastFetchTimestamp", "lastCaughtUpTimestamp", "logEndOffset", "highWatermark", "finalizedFeaturesEpoch", "port",
        "totalBytes", "usableBytes", "documentation");

    static final Properties COMMON = new Properties();
    static final Set<Method> CALLED = ConcurrentHashMap.newKeySet();
    static List<String> dirs;
    static Duration instanceIdWait;  // passes in full if the broker has no client metrics
    static Admin admin;
    static int barriers;

    interface Action { void run() throws Exception; }

    // --- outcomes ---

    /** Adds the leaves of `value` to `out`: all that its getters, futures and containers lead to. Errors count by their class. */
    static void flatten(String path, Object value, Map<String, String> out) {
        try {
            if (value instanceof Future<?> future) {
                flatten(path, future.get(WAIT.toSeconds(), TimeUnit.SECONDS), out);
            } else if (value instanceof Optional<?> optional) {
                flatten(path, optional.orElse(null), out);
            } else if (value instanceof Throwable e) {
                while ((e instanceof ExecutionException || e instanceof InvocationTargetException) && e.getCause() != null) e = e.getCause();
                out.put(path, "!" + e.getClass().getSimpleName());
            } else if (value instanceof Uuid id) {
                out.put(path, id.equals(Uuid.ZERO_UUID) ? "no id" : "id");
            } else if (value instanceof Node node) {
                out.put(path, "node " + node.id() + (node.isFenced() ? " fenced" : ""));
            } else if (value instanceof Object[] items) {
                flatten(path, Arrays.asList(items), out);
            } else if (value instanceof Map<?, ?> map && !map.isEmpty()) {
                map.forEach((key, item) -> flatten(path + "/" + text(key), item, out));
            } else if (value instanceof Collection<?> items && !items.isEmpty()) {
                int number = 0;
                for (Object item : items.stream().sorted(Comparator.comparing(ClientCalls::text)).toList())
                    flatten(path + "/" + (item instanceof ConfigEntry entry ? entry.name() : number++), item, out);
            } else if (value == null || value instanceof Enum || value instanceof TopicPartition
                       || !value.getClass().getName().startsWith("org.apache.kafka.")) {
                String plain = String.valueOf(value);
                for (int i = 0; i < dirs.size(); ++i) plain = plain.replace(dirs.get(i), "dir" + i);
                out.put(path, plain);
            } else {
                for (Method getter : value.getClass().getMethods()) flattenGetter(path + "/" + getter.getName(), value, getter, out);
            }
        } catch (Exception e) {
            flatten(path, e, out);
        }
    }

    static void flattenGetter(String path, Object value, Method getter, Map<String, String> out) throws Exception {
        if (getter.getParameterCount() > 0 || Modifier.isStatic(getter.getModifiers()) || getter.getReturnType() == void.class
            || Set.of("getClass", "hashCode", "toString", "iterator", "spliterator", "nodeApiVersions").contains(getter.getName())) return;
        if (path.contains("/" + getter.getName() + "/" + getter.getName())) return;  // it gives another object of its own class
        Map<String, String> found = new TreeMap<>();
        try {
            getter.setAccessible(true);
            flatten(path, getter.invoke(value), found);
        } catch (InvocationTargetException e) {
            flatten(path, e, found);
        }
        if (VARYING.contains(getter.getName()))
            found.replaceAll((key, v) -> v.startsWith("!") ? v : v.matches("null|-1|\\w+\\.empty|") ? "unset" : "set");
        out.putAll(found);
    }

    static String text(Object value) {
        if (value instanceof ConfigResource resource) return resource.type() + " " + resource.name();
        Map<String, String> leaves = new TreeMap<>();
        flatten("", value, leaves);
        return String.join(",", leaves.values());
    }

    static Map<String, String> outcome(String name, Callable<?> call) {
        Map<String, String> leaves = new TreeMap<>();
        try {
            flatten(name, call.call(), leaves);
        } catch (Exception e) {
            flatten(name, e, leaves);
        }
        return leaves;
    }

    static void step(String name, Callable<?> call) {
        outcome(name, call).forEach((path, value) -> System.out.println(path + "\t" + value.replace('\n', ' ')));
    }

    static void act(String name, Action action) {
        step(name, () -> { action.run(); return "done"; });
    }

    /** A step that changes the metadata. Kafka's broker gets a change after the response, so this waits for two later ones. */
    static void change(String name, Callable<?> call) throws Exception {
        step(name, call);
        ConfigResource barrier = new ConfigResource(ConfigResource.Type.TOPIC, "barrier");
        for (int i = 0; i < 2; ++i) {
            String value = String.valueOf(1_000_000 + ++barriers);
            admin.incrementalAlterConfigs(Map.of(barrier, List.of(set("retention.ms", value)))).all().get();
            until(() -> admin.describeConfigs(List.of(barrier)).all().get().get(barrier).get("retention.ms").value().equals(value));
        }
    }

    static void until(Callable<Boolean> condition) throws Exception {
        for (long end = System.nanoTime() + WAIT.toNanos(); !text(outcome("", condition)).equals("true"); Thread.sleep(10)) {
            if (System.nanoTime() > end) throw new TimeoutException(outcome("", condition).toString());
        }
    }

    // --- clients ---

    @SuppressWarnings("unchecked")
    static <T> T watched(Class<? super T> type, T client) {
        return (T) Proxy.newProxyInstance(type.getClassLoader(), new Class<?>[] {type}, (proxy, method, arguments) -> {
            CALLED.add(method);
            try {
                return method.isDefault() ? InvocationHandler.invokeDefault(proxy, method, arguments) : method.invoke(client, arguments);
            } catch (InvocationTargetException e) {
                throw e.getCause();
            }
        });
    }

    static Properties settings(String... pairs) {
        Properties all = new Properties();
        all.putAll(COMMON);
        for (int i = 0; i < pairs.length; i += 2) all.put(pairs[i], pairs[i + 1]);
        return all;
    }

    static Producer<String, String> producer(String... pairs) {
        return watched(Producer.class, new KafkaProducer<>(settings(pairs), new StringSerializer(), new StringSerializer()));
    }

    static Consumer<String, String> consumer(String protocol, String group, String... pairs) {
        Properties all = settings(pairs);
        all.putAll(Map.of("group.protocol", protocol, "group.id", group, "auto.offset.reset", "earliest", "enable.auto.commit", "false"));
        return watched(Consumer.class, new KafkaConsumer<>(all, new StringDeserializer(), new StringDeserializer()));
    }

    static ShareConsumer<String, String> shareConsumer(String... pairs) {
        return watched(ShareConsumer.class, new KafkaShareConsumer<>(settings(pairs), new StringDeserializer(), new StringDeserializer()));
    }

    static ProducerRecord<String, String> record(TopicPartition to, int number) {
        return new ProducerRecord<>(to.topic(), to.partition(), T0 + number, "k" + number, "v" + number);
    }

    static List<ConsumerRecord<String, String>> read(Callable<ConsumerRecords<String, String>> poll, int count) throws Exception {
        List<ConsumerRecord<String, String>> records = new ArrayList<>();
        for (long end = System.nanoTime() + WAIT.toNanos(); records.size() < count && System.nanoTime() < end;)
            poll.call().forEach(records::add);
        return records;
    }

    static List<ConsumerRecord<String, String>> read(Consumer<String, String> c, int count) throws Exception {
        return read(() -> c.poll(Duration.ofMillis(50)), count);
    }

    static AlterConfigOp set(String key, String value) {
        return new AlterConfigOp(new ConfigEntry(key, value), AlterConfigOp.OpType.SET);
    }

    static Map<TopicPartition, OffsetAndMetadata> at(long offset) {
        return Map.of(P0, new OffsetAndMetadata(offset, "note"));
    }

    // --- the calls ---

    static void topics() throws Exception {
        admin.createTopics(List.of(new NewTopic("barrier", 1, (short) 1))).all().get();
        change("createTopics", () -> admin.createTopics(List.of(new NewTopic("orders", 1, (short) 1), new NewTopic("bad name", 1, (short) 1),
            new NewTopic("barrier", 1, (short) 1), new NewTopic("wide", 1, (short) 2), new NewTopic("by-id", Map.of(0, List.of(1))),
            new NewTopic("by-name", Optional.empty(), Optional.empty()), new NewTopic("odd", 1, (short) 1).configs(Map.of("x", "y")),
            new NewTopic("queue", 1, (short) 1), new NewTopic("paid", 1, (short) 1).configs(Map.of("retention.ms", "-1")))));
        step("createTopics validateOnly", () -> {
            CreateTopicsResult r = admin.createTopics(List.of(new NewTopic("tried", 3, (short) 1)), new CreateTopicsOptions().validateOnly(true));
            return Map.of("partitions", r.numPartitions("tried"), "replicas", r.replicationFactor("tried"), "id", r.topicId("tried"));
        });
        change("createPartitions", () -> admin.createPartitions(Map.of("orders", NewPartitions.increaseTo(2), "absent", NewPartitions.increaseTo(2),
            "paid", NewPartitions.increaseTo(1), "by-id", NewPartitions.increaseTo(2, List.of(List.of(1))))));
        step("createPartitions validateOnly", () -> admin.createPartitions(Map.of("orders", NewPartitions.increaseTo(5)),
            new CreatePartitionsOptions().validateOnly(true)));
        step("listTopics", () -> admin.listTopics());
        step("describeTopics", () -> admin.describeTopics(List.of("orders", "absent", "bad name")));
        step("describeTopics in pages", () -> admin.describeTopics(TopicCollection.ofTopicNames(List.of("by-id", "orders")),
            new DescribeTopicsOptions().partitionSizeLimitPerResponse(1).includeAuthorizedOperations(true)));
        Uuid id = admin.describeTopics(List.of("by-id")).allTopicNames().get().get("by-id").topicId();
        step("describeTopics by id", () -> admin.describeTopics(TopicCollection.ofTopicIds(List.of(id))));
        step("describeTopics by id with operations", () -> admin.describeTopics(TopicCollection.ofTopicIds(List.of(id)),
            new DescribeTopicsOptions().includeAuthorizedOperations(true)));
        step("describeTopics by unknown id", () -> admin.describeTopics(TopicCollection.ofTopicIds(List.of(NO_ID))));
        change("deleteTopics by id", () -> admin.deleteTopics(TopicCollection.ofTopicIds(List.of(id))));
        step("deleteTopics by unknown id", () -> admin.deleteTopics(TopicCollection.ofTopicIds(List.of(NO_ID))));
        change("deleteTopics", () -> admin.deleteTopics(List.of("by-name", "absent")));
        step("deleteTopics again", () -> admin.deleteTopics(List.of("by-name"), new DeleteTopicsOptions().retryOnQuotaViolation(false)));
    }

    static void configs() throws Exception {
        ConfigResource topic = new ConfigResource(ConfigResource.Type.TOPIC, "orders"), absent = new ConfigResource(ConfigResource.Type.TOPIC, "absent"),
            group = new ConfigResource(ConfigResource.Type.GROUP, "workers"), broker = new ConfigResource(ConfigResource.Type.BROKER, "1"),
            brokers = new ConfigResource(ConfigResource.Type.BROKER, ""), metrics = new ConfigResource(ConfigResource.Type.CLIENT_METRICS, "m"),
            logger = new ConfigResource(ConfigResource.Type.BROKER_LOGGER, "1");
        change("incrementalAlterConfigs", () -> admin.incrementalAlterConfigs(Map.of(
            topic, List.of(set("max.message.bytes", "2000"), new AlterConfigOp(new ConfigEntry("cleanup.policy", "delete"), AlterConfigOp.OpType.APPEND),
                new AlterConfigOp(new ConfigEntry("retention.ms", null), AlterConfigOp.OpType.DELETE)),
            absent, List.of(set("retention.ms", "1")), group, List.of(set("share.auto.offset.reset", "earliest")),
            broker, List.of(set("log.cleaner.backoff.ms", "14000")), brokers, List.of(set("log.retention.bytes", "9000000")),
            metrics, List.of(set("metrics", "nothing."), set("interval.ms", "60000")), logger, List.of(set("root", "WARN")))));
        step("incrementalAlterConfigs validateOnly", () -> admin.incrementalAlterConfigs(Map.of(topic, List.of(set("retention.ms", "soon")),
            group, List.of(set("share.auto.offset.reset", "latest"))), new AlterConfigsOptions().validateOnly(true)));
        step("describeConfigs", () -> admin.describeConfigs(List.of(absent, metrics)).values());
        step("describeConfigs of a topic", () -> admin.describeConfigs(List.of(topic),
            new DescribeConfigsOptions().includeSynonyms(true).includeDocumentation(true)).values().get(topic));
        Map.of(group, "share.auto.offset.reset", broker, "log.cleaner.backoff.ms", brokers, "log.retention.bytes", logger, "root").forEach(
            (resource, key) -> step("describeConfigs of " + text(resource), () -> admin.describeConfigs(List.of(resource)).all().get().get(resource).get(key)));
        step("listClientMetricsResources", () -> admin.listClientMetricsResources());
        step("listConfigResources", () -> admin.listConfigResources().all().get().stream().map(ClientCalls::text).filter(n -> !n.contains("__")).toList());
        step("listConfigResources of groups", () -> admin.listConfigResources(Set.of(ConfigResource.Type.GROUP), new ListConfigResourcesOptions()));
    }

    static void producing() throws Exception {
        Producer<String, String> p = producer();
        for (int i = 0; i < 4; ++i) {
            ProducerRecord<String, String> record = record(i < 3 ? P0 : P1, i);
            step("send " + i, () -> p.send(record));
        }
        CompletableFuture<Object> called = new CompletableFuture<>();
        p.send(new ProducerRecord<>("orders", 0, T0, "k", "x".repeat(3_000)), (where, error) -> called.complete(error));
        act("flush", p::flush);
        step("send of a large record", () -> called);
        step("producer partitionsFor", () -> p.partitionsFor("orders"));
        step("producer clientInstanceId", () -> p.clientInstanceId(instanceIdWait));
        act("producer metrics", () -> { p.registerMetricForSubscription(METRIC); p.metrics(); p.unregisterMetricFromSubscription(METRIC); });
        act("producer close", p::close);

        Map<String, OffsetSpec> specs = Map.of("earliest", OffsetSpec.earliest(), "latest", OffsetSpec.latest(), "maxTimestamp", OffsetSpec.maxTimestamp(),
            "by time", OffsetSpec.forTimestamp(T0 + 1), "after the end", OffsetSpec.forTimestamp(T0 + 99), "earliestLocal", OffsetSpec.earliestLocal(),
            "latestTiered", OffsetSpec.latestTiered(), "earliestPendingUpload", OffsetSpec.earliestPendingUpload());
        specs.forEach((name, spec) -> step("listOffsets " + name, () -> admin.listOffsets(Map.of(P0, spec))));
        step("describeProducers", () -> admin.describeProducers(List.of(P1)));
        step("describeProducers at a broker", () -> admin.describeProducers(List.of(P1), new DescribeProducersOptions().brokerId(1)));
    }

    static void transactions() throws Exception {
        TopicPartition paid = new TopicPartition("paid", 0);
        Producer<String, String> p = producer("transactional.id", "billing");
        Callable<Object> state = () -> admin.describeTransactions(List.of("billing")).description("billing").get().state();
        act("initTransactions", p::initTransactions);
        act("beginTransaction", p::beginTransaction);
        step("send in a transaction", () -> p.send(record(paid, 0)));
        act("sendOffsetsToTransaction", () -> p.sendOffsetsToTransaction(at(2), new ConsumerGroupMetadata("copier")));
        step("describeTransactions", () -> admin.describeTransactions(List.of("billing", "absent")));
        step("listTransactions", () -> admin.listTransactions());
        step("listTransactions by state", () -> admin.listTransactions(new ListTransactionsOptions().filterStates(List.of(TransactionState.EMPTY))));
        step("listTransactions by producer", () -> admin.listTransactions(new ListTransactionsOptions().filterProducerIds(List.of(987_654L))));
        step("listTransactions by duration", () -> admin.listTransactions(new ListTransactionsOptions().filterOnDuration(3_600_000)));
        for (String pattern : List.of("bill.*", "bill", "(", ""))
            step("listTransactions by pattern " + pattern, () -> admin.listTransactions(new ListTransactionsOptions().filterOnTransactionalIdPattern(pattern)));
        step("listOffsets read_committed", () -> admin.listOffsets(Map.of(paid, OffsetSpec.latest()), new ListOffsetsOptions(IsolationLevel.READ_COMMITTED)));
        step("pending offsets", () -> admin.listConsumerGroupOffsets("copier"));
        act("commitTransaction", p::commitTransaction);
        until(() -> state.call() == TransactionState.COMPLETE_COMMIT);
        step("stable offsets", () -> admin.listConsumerGroupOffsets("copier", new ListConsumerGroupOffsetsOptions().requireStable(true)));
        act("abortTransaction", () -> { p.beginTransaction(); p.send(record(paid, 1)).get(); p.abortTransaction(); });
        act("second commit", () -> { p.beginTransaction(); p.send(record(paid, 2)).get(); p.commitTransaction(); });
        try (Consumer<String, String> c = consumer("classic", "unused", "isolation.level", "read_committed")) {
            c.assign(List.of(paid));
            step("read_committed", () -> read(c, 2));
        }
        p.beginTransaction();
        p.send(record(paid, 3)).get();
        ProducerState open = admin.describeProducers(List.of(paid)).partitionResult(paid).get().activeProducers().get(0);
        step("Admin.abortTransaction with an old epoch", () -> admin.abortTransaction(
            new AbortTransactionSpec(paid, open.producerId(), (short) (open.producerEpoch() - 1), open.coordinatorEpoch().orElse(0))));
        step("Admin.abortTransaction of a living one", () -> admin.abortTransaction(
            new AbortTransactionSpec(paid, open.producerId(), (short) open.producerEpoch(), open.coordinatorEpoch().orElse(0))));
        step("forceTerminateTransaction", () -> admin.forceTerminateTransaction("billing"));
        act("commit of a fenced producer", p::commitTransaction);
        step("fenceProducers", () -> admin.fenceProducers(List.of("fresh")));
        step("state after fencing", state);
        act("producer close with a timeout", () -> p.close(WAIT));
    }

    static void consuming(String protocol) throws Exception {
        String is = protocol + " ", group = protocol + "-group";
        Set<TopicPartition> both = Set.of(P0, P1);
        Consumer<String, String> c = consumer(protocol, group, "client.id", "reader", "group.instance.id", "static");
        c.subscribe(List.of("orders"));
        step(is + "poll", () -> read(c, 4));
        step(is + "assignment", () -> List.of(c.assignment(), c.subscription()));
        step(is + "groupMetadata", c::groupMetadata);
        step(is + "position", () -> List.of(c.position(P0), c.position(P1, WAIT), c.currentLag(P0)));
        act(is + "commitSync", () -> { c.commitSync(); c.commitSync(WAIT); c.commitSync(at(1)); c.commitSync(at(2), WAIT); });
        act(is + "commit of a large note", () -> c.commitSync(Map.of(P0, new OffsetAndMetadata(1, "x".repeat(5_000)))));
        step(is + "committed", () -> List.of(c.committed(both), c.committed(Set.of(NO_PARTITION), WAIT)));
        step(is + "commitAsync", () -> {
            List<Object> outcomes = new ArrayList<>();
            c.commitAsync();
            c.commitAsync((offsets, error) -> outcomes.add(error == null ? offsets : error));
            c.commitAsync(at(1), (offsets, error) -> outcomes.add(error == null ? offsets : error));
            until(() -> c.poll(Duration.ofMillis(10)).isEmpty() && outcomes.size() == 2);
            return outcomes;
        });
        step(is + "offsets", () -> List.of(c.beginningOffsets(both), c.beginningOffsets(both, WAIT), c.endOffsets(both), c.endOffsets(both, WAIT)));
        step(is + "offsetsForTimes", () -> List.of(c.offsetsForTimes(Map.of(P0, T0 + 1)), c.offsetsForTimes(Map.of(P1, T0 + 99), WAIT)));
        step(is + "partitionsFor", () -> List.of(c.partitionsFor("orders"), c.partitionsFor("absent", WAIT)));
        step(is + "listTopics", () -> List.of(c.listTopics().get("orders"), c.listTopics(WAIT).containsKey("absent")));
        step(is + "pause", () -> { c.pause(Set.of(P1)); c.seekToBeginning(both); return List.of(c.paused(), read(c, 3)); });
        step(is + "resume", () -> { c.resume(Set.of(P1)); return read(c, 1); });
        step(is + "seek", () -> { c.seek(P0, 2); return read(c, 1); });
        step(is + "seek with an epoch", () -> { c.seek(P0, new OffsetAndMetadata(1, Optional.of(0), "")); return read(c, 2); });
        step(is + "seek beyond the end", () -> { c.seek(P1, 99); return read(c, 1); });
        step(is + "seekToEnd", () -> { c.seekToEnd(both); return c.position(P0); });
        step(is + "clientInstanceId", () -> c.clientInstanceId(instanceIdWait));
        act(is + "metrics", () -> { c.registerMetricForSubscription(METRIC); c.metrics(); c.unregisterMetricFromSubscription(METRIC); });
        act(is + "wakeup", () -> { c.wakeup(); c.poll(WAIT); });

        until(() -> c.poll(Duration.ZERO).isEmpty() && admin.describeConsumerGroups(List.of(group)).all().get().get(group).groupState() == GroupState.STABLE);
        step(is + "describeConsumerGroups", () -> admin.describeConsumerGroups(List.of(group, "absent"),
            new DescribeConsumerGroupsOptions().includeAuthorizedOperations(true)));
        step(is + "describeClassicGroups", () -> admin.describeClassicGroups(List.of(group)));
        step(is + "listGroups", () -> admin.listGroups(new ListGroupsOptions().inGroupStates(Set.of(GroupState.STABLE)).withTypes(Set.of(GroupType.parse(protocol)))));
        step(is + "alterConsumerGroupOffsets with members", () -> admin.alterConsumerGroupOffsets(group, at(0)));
        step(is + "deleteConsumerGroupOffsets with members", () -> admin.deleteConsumerGroupOffsets(group, Set.of(P0)));
        step(is + "deleteConsumerGroups with members", () -> admin.deleteConsumerGroups(List.of(group)));
        act(is + "enforceRebalance", () -> { c.enforceRebalance(); c.enforceRebalance("why"); c.poll(Duration.ofMillis(10)); });
        act(is + "close", () -> c.close(CloseOptions.groupMembershipOperation(CloseOptions.GroupMembershipOperation.REMAIN_IN_GROUP)));
        step(is + "removeMembersFromConsumerGroup unknown", () -> admin.removeMembersFromConsumerGroup(group,
            new RemoveMembersFromConsumerGroupOptions(List.of(new MemberToRemove("nobody")))).all());
        step(is + "removeMembersFromConsumerGroup", () -> admin.removeMembersFromConsumerGroup(group, new RemoveMembersFromConsumerGroupOptions()).all());
        step(is + "alterConsumerGroupOffsets", () -> admin.alterConsumerGroupOffsets(group, at(0)));
        step(is + "deleteConsumerGroupOffsets", () -> admin.deleteConsumerGroupOffsets(group, Set.of(P1)));
        step(is + "deleteConsumerGroupOffsets unknown", () -> admin.deleteConsumerGroupOffsets(group, Set.of(NO_TOPIC)));
        step(is + "listConsumerGroupOffsets", () -> admin.listConsumerGroupOffsets(Map.of(group, new ListConsumerGroupOffsetsSpec(),
            "copier", new ListConsumerGroupOffsetsSpec().topicPartitions(both), "absent", new ListConsumerGroupOffsetsSpec())).all());

        List<String> events = new CopyOnWriteArrayList<>();
        ConsumerRebalanceListener listener = new ConsumerRebalanceListener() {
            public void onPartitionsAssigned(Collection<TopicPartition> partitions) { partitions.forEach(p -> events.add("+" + p)); }
            public void onPartitionsRevoked(Collection<TopicPartition> partitions) { partitions.forEach(p -> events.add("-" + p)); }
        };
        Map<String, java.util.function.Consumer<Consumer<String, String>>> ways = Map.of(
            "list", s -> s.subscribe(List.of("orders"), listener), "pattern", s -> s.subscribe(Pattern.compile("ord.*")),
            "pattern and listener", s -> s.subscribe(Pattern.compile("ord.*"), listener),
            "broker's pattern", s -> s.subscribe(new SubscriptionPattern("ord.*")),
            "broker's pattern and listener", s -> s.subscribe(new SubscriptionPattern("ord.*"), listener),
            "invalid pattern", s -> s.subscribe(new SubscriptionPattern("(")));
        for (var way : ways.entrySet()) {
            Consumer<String, String> s = consumer(protocol, "subscriber " + is + way.getKey());
            events.clear();
            step(is + "subscribe with " + way.getKey(), () -> {
                way.getValue().accept(s);
                List<?> records = read(s, 4);
                s.unsubscribe();
                return Map.of("records", records.size(), "events", events);
            });
            outcome("", () -> { s.close(WAIT); return null; });
        }
    }

    static void sharing() throws Exception {
        TopicPartition queue = new TopicPartition("queue", 0);
        try (Producer<String, String> p = producer()) {
            for (int i = 0; i < 4; ++i) p.send(record(queue, i));
            p.flush();
        }
        ShareConsumer<String, String> c = shareConsumer("group.id", "workers", "client.id", "worker", "share.acknowledgement.mode", "explicit");
        Callable<ConsumerRecords<String, String>> poll = () -> c.poll(Duration.ofMillis(50));
        Map<String, ListShareGroupOffsetsSpec> all = Map.of("workers", new ListShareGroupOffsetsSpec());
        Set<Object> outcomes = ConcurrentHashMap.newKeySet();
        c.setAcknowledgementCommitCallback((offsets, error) -> offsets.values().forEach(each -> outcomes.addAll(error == null ? each : Set.of(error))));
        c.subscribe(List.of("queue"));
        List<ConsumerRecord<String, String>> records = read(poll, 4);
        step("share poll", () -> List.of(records, c.subscription(), c.acquisitionLockTimeoutMs()));
        step("share acknowledge", () -> {
            c.acknowledge(records.get(0));
            c.acknowledge(records.get(1), AcknowledgeType.REJECT);
            c.acknowledge("queue", 0, 2, AcknowledgeType.RELEASE);  // throws: it is only for records that cannot be deserialized
            return null;
        });
        c.acknowledge(records.get(2), AcknowledgeType.RELEASE);
        c.acknowledge(records.get(3), AcknowledgeType.RENEW);
        step("share commitSync", () -> c.commitSync().values());
        Map<Long, Object> deliveries = new TreeMap<>();
        until(() -> {
            for (ConsumerRecord<String, String> again : poll.call()) {
                deliveries.put(again.offset(), again.deliveryCount());
                c.acknowledge(again);
            }
            c.commitAsync();
            return deliveries.size() == 2;
        });
        step("share second delivery", () -> deliveries);
        act("share commitSync with a timeout", () -> { c.commitSync(WAIT); poll.call(); });
        step("share callback", () -> outcomes);
        step("share clientInstanceId", () -> c.clientInstanceId(instanceIdWait));
        act("share metrics", () -> { c.registerMetricForSubscription(METRIC); c.metrics(); c.unregisterMetricFromSubscription(METRIC); });
        act("share wakeup", () -> { c.wakeup(); c.poll(WAIT); });
        step("describeShareGroups", () -> admin.describeShareGroups(List.of("workers", "absent", "copier")));
        // Only the lag: Kafka stores a new start offset with a later acknowledgement.
        step("listShareGroupOffsets", () -> admin.listShareGroupOffsets(all).all().get().get("workers").get(queue).lag());
        step("alterShareGroupOffsets with members", () -> admin.alterShareGroupOffsets("workers", Map.of(queue, 1L)));
        step("deleteShareGroupOffsets with members", () -> admin.deleteShareGroupOffsets("workers", Set.of("queue")));
        step("deleteShareGroups with members", () -> admin.deleteShareGroups(List.of("workers")));
        act("share unsubscribe", c::unsubscribe);
        act("share close", c::close);
        act("share close with a timeout", () -> shareConsumer("group.id", "workers").close(WAIT));
        until(() -> admin.describeShareGroups(List.of("workers")).all().get().get("workers").members().isEmpty());
        step("alterShareGroupOffsets", () -> admin.alterShareGroupOffsets("workers", Map.of(queue, 1L)));
        step("alterShareGroupOffsets unknown", () -> admin.alterShareGroupOffsets("workers", Map.of(NO_TOPIC, 1L)));
        step("listShareGroupOffsets of partitions", () -> admin.listShareGroupOffsets(
            Map.of("workers", new ListShareGroupOffsetsSpec().topicPartitions(List.of(queue, P0)), "absent", new ListShareGroupOffsetsSpec())));
        step("deleteShareGroupOffsets", () -> admin.deleteShareGroupOffsets("workers", Set.of("queue")));
        step("deleteShareGroupOffsets unknown", () -> admin.deleteShareGroupOffsets("workers", Set.of("orders")));
    }

    /** The streams group "streams" exists, and is empty. */
    static void groups() throws Exception {
        step("describeStreamsGroups", () -> admin.describeStreamsGroups(List.of("streams", "absent", "copier")));
        step("alterStreamsGroupOffsets", () -> admin.alterStreamsGroupOffsets("streams", at(1)));
        step("listStreamsGroupOffsets", () -> admin.listStreamsGroupOffsets(Map.of("streams", new ListStreamsGroupOffsetsSpec().topicPartitions(List.of(P0, P1)))));
        step("deleteStreamsGroupOffsets", () -> admin.deleteStreamsGroupOffsets("streams", Set.of(P0)));
        step("describeConsumerGroups of other types", () -> admin.describeConsumerGroups(List.of("streams", "workers", "copier")).describedGroups());
        step("listGroups", () -> admin.listGroups().all().get().stream().filter(g -> !g.groupId().startsWith("subscriber")).toList());
        step("listGroups of share groups", () -> admin.listGroups(ListGroupsOptions.forShareGroups()));
        step("listConsumerGroups", () -> admin.listConsumerGroups().all().get().stream().filter(g -> !g.groupId().startsWith("subscriber")).toList());
        step("deleteStreamsGroups", () -> admin.deleteStreamsGroups(List.of("streams", "absent")).deletedGroups());
        step("deleteShareGroups", () -> admin.deleteShareGroups(List.of("workers", "absent")).deletedGroups());
        step("deleteConsumerGroups", () -> admin.deleteConsumerGroups(List.of("classic-group", "consumer-group", "copier", "absent")));
    }

    static void security() throws Exception {
        AclBinding acl = new AclBinding(new ResourcePattern(ResourceType.TOPIC, "ord", PatternType.PREFIXED),
            new AccessControlEntry("User:ann", "*", AclOperation.READ, AclPermissionType.ALLOW));
        change("createAcls", () -> admin.createAcls(List.of(acl)));
        step("createAcls invalid", () -> admin.createAcls(List.of(new AclBinding(new ResourcePattern(ResourceType.CLUSTER, "x", PatternType.LITERAL), acl.entry()))));
        step("describeAcls", () -> admin.describeAcls(AclBindingFilter.ANY));
        step("describeAcls that match", () -> admin.describeAcls(
            new AclBindingFilter(new ResourcePatternFilter(ResourceType.TOPIC, "orders", PatternType.MATCH), AccessControlEntryFilter.ANY)));
        change("deleteAcls", () -> admin.deleteAcls(List.of(acl.toFilter())));

        List<ClientQuotaAlteration> quotas = new ArrayList<>();
        for (String user : new String[] {"ann", null})
            quotas.add(new ClientQuotaAlteration(new ClientQuotaEntity(Collections.singletonMap("user", user)), List.of(new ClientQuotaAlteration.Op("producer_byte_rate", 1e9))));
        change("alterClientQuotas", () -> admin.alterClientQuotas(quotas));
        step("alterClientQuotas validateOnly", () -> admin.alterClientQuotas(List.of(new ClientQuotaAlteration(quotas.get(0).entity(),
            List.of(new ClientQuotaAlteration.Op("unknown", 1.0)))), new AlterClientQuotasOptions().validateOnly(true)));
        step("describeClientQuotas", () -> admin.describeClientQuotas(ClientQuotaFilter.all()));
        Map.of("name", ClientQuotaFilterComponent.ofEntity("user", "ann"), "default", ClientQuotaFilterComponent.ofDefaultEntity("user"),
            "type", ClientQuotaFilterComponent.ofEntityType("user"), "unknown type", ClientQuotaFilterComponent.ofEntityType("shoe")).forEach(
            (name, part) -> step("describeClientQuotas by " + name, () -> admin.describeClientQuotas(ClientQuotaFilter.containsOnly(List.of(part)))));

        change("alterUserScramCredentials", () -> admin.alterUserScramCredentials(List.of(
            new UserScramCredentialUpsertion("ann", new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_512, 4096), "secret"),
            new UserScramCredentialUpsertion("weak", new ScramCredentialInfo(ScramMechanism.SCRAM_SHA_256, 1), "secret"),
            new UserScramCredentialDeletion("nobody", ScramMechanism.SCRAM_SHA_256))).values());
        step("describeUserScramCredentials", () -> admin.describeUserScramCredentials().description("ann"));
        step("describeUserScramCredentials by name", () -> admin.describeUserScramCredentials(List.of("ann", "nobody")));

        KafkaPrincipal ann = new KafkaPrincipal("User", "ann");
        CreateDelegationTokenResult created = admin.createDelegationToken();
        change("createDelegationToken", () -> created);
        change("createDelegationToken for another", () -> admin.createDelegationToken(new CreateDelegationTokenOptions().owner(ann).renewers(List.of(ann)).maxLifetimeMs(3_600_000)));
        byte[] hmac = created.delegationToken().get().hmac();
        step("describeDelegationToken", () -> admin.describeDelegationToken());
        step("describeDelegationToken by owner", () -> admin.describeDelegationToken(new DescribeDelegationTokenOptions().owners(List.of(ann))));
        step("describeDelegationToken of nobody", () -> admin.describeDelegationToken(new DescribeDelegationTokenOptions().owners(List.of())));
        change("renewDelegationToken", () -> admin.renewDelegationToken(hmac));
        change("expireDelegationToken", () -> admin.expireDelegationToken(hmac));
        step("renewDelegationToken unknown", () -> admin.renewDelegationToken(new byte[64]));
    }

    static void cluster() throws Exception {
        step("describeCluster", () -> admin.describeCluster());
        step("describeCluster with all", () -> admin.describeCluster(new DescribeClusterOptions().includeAuthorizedOperations(true).includeFencedBrokers(true)));
        step("describeFeatures", () -> admin.describeFeatures());
        step("describeFeatures of a node", () -> admin.describeFeatures(new DescribeFeaturesOptions().nodeId(1)).featureMetadata().get().finalizedFeatures().get("group.version"));
        step("updateFeatures", () -> admin.updateFeatures(Map.of("group.version", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE))));
        step("updateFeatures validateOnly", () -> admin.updateFeatures(Map.of("unknown", new FeatureUpdate((short) 1, FeatureUpdate.UpgradeType.UPGRADE)),
            new UpdateFeaturesOptions().validateOnly(true)));
        step("describeMetadataQuorum", () -> admin.describeMetadataQuorum());
        Set<RaftVoterEndpoint> endpoints = Set.of(new RaftVoterEndpoint("CONTROLLER", "127.0.0.1", 1));
        step("addRaftVoter", () -> admin.addRaftVoter(1, NO_ID, endpoints));
        step("addRaftVoter to another cluster", () -> admin.addRaftVoter(2, NO_ID, endpoints, new AddRaftVoterOptions().setClusterId(Optional.of("other"))));
        step("removeRaftVoter", () -> admin.removeRaftVoter(2, NO_ID));
        step("unregisterBroker", () -> admin.unregisterBroker(9));
        step("unregisterController of a voter", () -> admin.unregisterController(1));
        for (ElectionType type : ElectionType.values()) {
            step("electLeaders " + type, () -> admin.electLeaders(type, Set.of(P0, NO_PARTITION, NO_TOPIC)).partitions());
            step("electLeaders everywhere " + type, () -> admin.electLeaders(type, null));
        }
        change("alterPartitionReassignments", () -> admin.alterPartitionReassignments(Map.of(P0, Optional.of(new NewPartitionReassignment(List.of(1))), P1, Optional.empty(),
            NO_TOPIC, Optional.empty(), new TopicPartition("paid", 0), Optional.of(new NewPartitionReassignment(List.of(9))))).values());
        step("alterPartitionReassignments with the same factor", () -> admin.alterPartitionReassignments(
            Map.of(P0, Optional.of(new NewPartitionReassignment(List.of(1)))), new AlterPartitionReassignmentsOptions().allowReplicationFactorChange(false)));
        step("listPartitionReassignments", () -> List.of(admin.listPartitionReassignments(), admin.listPartitionReassignments(Set.of(P0, NO_TOPIC))));

        TopicPartitionReplica replica = new TopicPartitionReplica("orders", 0, 1);
        step("alterReplicaLogDirs", () -> admin.alterReplicaLogDirs(Map.of(replica, dirs.get(1))));
        step("alterReplicaLogDirs unknown", () -> admin.alterReplicaLogDirs(Map.of(new TopicPartitionReplica("orders", 1, 1), "/absent")));
        until(() -> dirs.get(1).equals(admin.describeReplicaLogDirs(List.of(replica)).all().get().get(replica).getCurrentReplicaLogDir()));
        step("describeReplicaLogDirs", () -> admin.describeReplicaLogDirs(List.of(replica)));
        step("describeLogDirs", () -> {
            LogDirDescription dir = admin.describeLogDirs(List.of(1)).allDescriptions().get().get(1).get(dirs.get(1));
            return Arrays.asList(dir.error(), dir.totalBytes().isPresent(), dir.isCordoned(), dir.replicaInfos().get(P0));
        });
        step("deleteRecords", () -> admin.deleteRecords(Map.of(P0, RecordsToDelete.beforeOffset(2), P1, RecordsToDelete.beforeOffset(99))).lowWatermarks());
        step("admin clientInstanceId", () -> admin.clientInstanceId(instanceIdWait));
        act("admin metrics", () -> { admin.registerMetricForSubscription(METRIC); admin.metrics(); admin.unregisterMetricFromSubscription(METRIC); });
    }

    public static void main(String[] arguments) throws Exception {
        COMMON.load(new FileReader(arguments[0]));
        dirs = List.of(arguments[1], arguments[2]);
        instanceIdWait = Duration.ofMillis(Long.parseLong(arguments[3]));
        admin = watched(Admin.class, Admin.create(settings("enable.metrics.push", "true")));
        for (Action part : List.<Action>of(ClientCalls::topics, ClientCalls::configs, ClientCalls::producing, ClientCalls::transactions,
                () -> consuming("classic"), () -> consuming("consumer"), ClientCalls::sharing, ClientCalls::groups, ClientCalls::security,
                ClientCalls::cluster, admin::close)) {
            try {
                part.run();
            } catch (Exception e) {
                e.printStackTrace();
                step("unfinished", e::toString);
            }
        }
        List<String> missing = new ArrayList<>();
        for (Class<?> type : List.of(Admin.class, Producer.class, Consumer.class, ShareConsumer.class)) {
            for (Method method : type.getMethods()) {
                if (!Modifier.isStatic(method.getModifiers()) && !CALLED.contains(method)) missing.add(method.toString());
            }
        }
        step("not called", missing::toString);
        step("called", CALLED::size);
        System.exit(0);
    }
}
