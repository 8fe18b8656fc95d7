package io.walnut.simulation.workload;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.service.NodeService;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.Consistency;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.log.LogOperations;
import io.walnut.node.service.producer.ProducerOperations;
import io.walnut.node.service.read.ReadOperations;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelLog;
import io.walnut.simulation.model.ModelRecord;
import io.walnut.wal.logs.LogInfo;
import io.walnut.wal.logs.TransactionInfo;
import io.walnut.wal.logs.state.CursorState;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.random.RandomGenerator;
import java.util.stream.Collectors;

/** Asks any node for listings, counts and lags. An answer must equal the model's if no entry was committed during the call. */
public final class Describing implements Activity {
    private final Scene scene;
    private final Model model;
    private final SimulatedClient monitor;

    /** Asks a node, and returns the check of its answer. */
    private interface Question {
        Runnable ask(NodeService service, CallContext call) throws ServiceException;
    }

    public Describing(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.monitor = new SimulatedClient(scene, "The monitor");
    }

    @Override
    public List<Event> observations() {
        return events();
    }

    @Override
    public List<Event> events() {
        return List.of(
                monitor.event(2, this::listLogs),
                monitor.event(1, this::listTransactions),
                monitor.event(4, random -> describe(random, scene.anyLog(random))));
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        monitor.start(random, own -> {
            listLogs(own);
            listTransactions(own);
            for (ModelLog log : model.logs().stream()
                    .filter(log -> Scene.LOGS.contains(log.name))
                    .toList()) {
                describe(own, log.name);
            }
        });
    }

    private void ask(RandomGenerator random, Reasons reasons, Question question) throws Exception {
        long index = model.index();
        monitor.callAt(monitor.anyNode(random), reasons, (node, call) -> {
            Runnable judgement = question.ask(node.service(), call);
            if (index == model.index() && !node.hasCrashed()) {
                judgement.run();
            }
            return null;
        });
    }

    private static void same(Object found, Object expected, String subject) {
        check(
                Objects.equals(found, expected),
                "a description agrees with a scan",
                () -> subject + ": " + found + ", expected " + expected);
    }

    private void listLogs(RandomGenerator random) throws Exception {
        String prefix = Scene.pick(random, List.of("", "", "a", "t/", "c1"));
        String text = random.nextBoolean() ? "" : Scene.pick(random, List.of("A", "/1", "dead"));
        int limit = random.nextInt(4);
        ask(random, scene.reasons(), (service, call) -> {
            LogOperations logs = service.logs();
            List<String> found = new ArrayList<>();
            var _ = logs.list(call, "", "", 1, Consistency.LINEARIZABLE); // a search is local
            for (Optional<String> after = Optional.of(""); after.isPresent(); ) {
                LogOperations.Listing page = text.isEmpty()
                        ? logs.list(call, prefix, after.get(), limit, Consistency.COMMITTED)
                        : logs.search(call, prefix, text, after.get(), limit);
                check(limit == 0 || page.logs().size() <= limit, "a read keeps its limit", page::toString);
                page.logs().forEach(log -> found.add(log.name()));
                after = page.nextAfter();
            }
            return () -> same(
                    found,
                    model.logs().stream()
                            .map(log -> log.name)
                            .filter(name -> name.startsWith(prefix)
                                    && name.toLowerCase(Locale.ROOT).contains(text.toLowerCase(Locale.ROOT)))
                            .sorted()
                            .toList(),
                    "the logs with '" + prefix + "' and '" + text + "'");
        });
    }

    private void listTransactions(RandomGenerator random) throws Exception {
        ask(random, scene.reasons(), (service, call) -> {
            List<TransactionInfo> all = service.transactions().list(call);
            Optional<TransactionInfo> one = service.transactions().describe(call, "stream-1");
            List<Long> logIds = one.stream()
                    .flatMap(id -> service.transactions().logsOf(call, id).stream())
                    .map(LogInfo::id)
                    .toList();
            return () -> {
                same(all.stream().map(TransactionInfo::id).toList(), model.transactions.ids(), "the transactional ids");
                all.forEach(model.transactions::compare);
                same(one, all.stream().filter(id -> id.id().equals("stream-1")).findAny(), "stream-1");
                same(
                        logIds,
                        one.stream()
                                .flatMap(id -> id.logIds().stream())
                                .filter(id -> model.log(id).exists())
                                .toList(),
                        "its logs");
            };
        });
    }

    private void describe(RandomGenerator random, String name) throws Exception {
        long offset = scene.anyOffset(random, name);
        int count = random.nextInt(6);
        ask(random, scene.reasons().logOrTopic(name), (service, call) -> {
            LogInfo info = service.reads().open(call, name, Consistency.LINEARIZABLE);
            long records = service.logs().recordCount(info);
            long ofLast = service.logs().offsetOfLast(info, count);
            List<ProducerOperations.ActiveProducer> producers =
                    service.producers().list(call, info);
            Optional<ReadOperations.TimedOffset> highest = service.reads()
                    .findHighestRecordTime(call, info, service.reads().stableOffset(info));
            long lagMs = service.lag().lagMs(info, CursorState.at(offset));
            return () -> {
                ModelLog log = model.log(info.id());
                List<ModelRecord> readable = log.live()
                        .filter(record -> record.offset < log.stableOffset())
                        .toList();
                same(records, log.live().count(), "the records of " + name);
                same(
                        readable.stream()
                                .filter(record -> record.offset >= ofLast)
                                .count(),
                        (long) Math.min(count, readable.size()),
                        "the last records of " + name);
                same(
                        producers.stream()
                                .map(producer -> producer.info().producer().producerId())
                                .collect(Collectors.toSet()),
                        log.producers.ids(),
                        "the producers of " + name);
                if (log.live().allMatch(record -> model.clocks.slackSince(record.appendedIndex) == 0)
                        && !model.clocks.isAnyWrong()) {
                    same(
                            highest,
                            readable.stream()
                                    .max(Comparator.comparingLong(ModelRecord::timeMs)
                                            .thenComparingLong(record -> -record.offset))
                                    .map(record -> new ReadOperations.TimedOffset(record.offset, record.timeMs())),
                            "the highest time of " + name);
                    Optional<ModelRecord> oldest =
                            log.live().filter(record -> record.offset >= offset).findFirst();
                    if (oldest.filter(ModelRecord::isArchived)
                            .isEmpty()) { // the age of an archived record is an estimate
                        same(
                                lagMs,
                                oldest.map(record -> scene.scheduler.millis() - record.appendedMs)
                                        .orElse(0L),
                                "the lag of offset " + offset + " of " + name);
                    }
                }
            };
        });
    }
}
