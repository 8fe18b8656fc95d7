package io.walnut.simulation.access;

import static io.walnut.node.simulation.BrokenRule.check;

import io.walnut.node.security.AccessControl;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Principal;
import io.walnut.node.security.StoredPassword;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.node.service.log.TopicName;
import io.walnut.simulation.access.Rights.Effect;
import io.walnut.simulation.access.Rights.Verdict;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.model.ModelDeletions;
import io.walnut.simulation.model.Operation;
import io.walnut.simulation.workload.Activity;
import io.walnut.simulation.workload.Administration;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SerialCaller;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.StateVersion;
import io.walnut.wal.logs.command.Command;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import java.util.function.LongFunction;
import java.util.function.Supplier;
import java.util.random.RandomGenerator;
import java.util.stream.LongStream;
import java.util.stream.Stream;

/**
 * A client with a token and a user with a password, whose rights change during the run. They try every call on the shared logs.
 */
public final class LimitedUsers implements Activity {
    private static final String NUMBERED = "w";

    private final Scene scene;
    private final Model model;
    private final AccessAdmin admin;
    private final SimulatedClient client;
    private final SerialCaller caller;
    private final ServiceAttempts service;
    private final KafkaAttempts kafka;

    /** The user stays logged in at each node, as on a connection. */
    private final Map<AccessControl, Login> logins = new HashMap<>();

    /** @param password the random number of the stored password, which survives a change of it */
    private record Login(Caller caller, String password) {}

    /** What is known about an attempt once it has reached its node. */
    private static final class Arrival {
        long applied = -1;
        Login login;
    }

    public LimitedUsers(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.admin = new AccessAdmin(scene);
        this.client = new SimulatedClient(scene, "A limited user");
        this.caller =
                new SerialCaller(scene, client, log -> ServiceAttempts.isOwn(log) || log.startsWith(NUMBERED + "/"));
        this.service = new ServiceAttempts(scene);
        this.kafka = new KafkaAttempts(scene);
    }

    @Override
    public List<Event> events() {
        return List.of(client.event(2, this::work), client.event(1, this::work), admin.client.event(2, admin::change));
    }

    @Override
    public List<LogAction> preparations() {
        return List.of(admin.client.on(admin::contradict));
    }

    @Override
    public List<LogAction> operations() {
        return List.of(client.on((random, _) -> work(random)));
    }

    @Override
    public void afterQuietWeek(RandomGenerator random) {
        client.start(random, this::work);
    }

    /** Some of the calls would switch the state to their version, and other activities need time on the older ones. */
    private void work(RandomGenerator random) throws Exception {
        if (model.version() < StateVersion.ACCESS_TABLE) {
            return;
        }
        caller.awaitEarlierCalls();
        if (random.nextInt(4) > 0) {
            prepareLogs(random);
        }
        if (random.nextInt(3) == 0) {
            admin.client.start(random, admin::change);
        }
        // Random rules refuse most calls for several reasons at once.
        AccessAdmin.InstalledFile file = switch (random.nextInt(3)) {
            case 0 -> admin.file(random);
            case 1 -> admin.allButOneVerb(random);
            default ->
                admin.write(List.of(
                        new Rights.FileRule("anyone", Scene.TOPIC + "/" + random.nextInt(2), AccessAdmin.VERBS)));
        };
        for (int left = 8; left > 0; left--) {
            caller.awaitEarlierCalls();
            make(random, file, random.nextInt(7) == 0 ? kafka.any(random) : service.any(random));
        }
        if (random.nextInt(4) == 0) {
            fillGap(random);
        }
        if (random.nextBoolean()) {
            recover(random);
        }
    }

    private void prepareLogs(RandomGenerator random) throws Exception {
        Map<Setting, Long> settings = Map.of(Setting.COMPACT_BY_KEY, 1L);
        long requestId = random.nextLong();
        var _ = caller.call((node, call) -> node.service().logs().create(call, ServiceAttempts.LOG, settings, true));
        var _ = caller.call((node, call) -> {
            node.service().topics().create(call, ServiceAttempts.TOPIC, 2, settings, requestId);
            return true;
        });
    }

    /** "A client cannot widen its own permissions by changing what a name means." */
    private void fillGap(RandomGenerator random) throws Exception {
        String first = NUMBERED + "/0";
        String second = NUMBERED + "/1";
        Reply<?> prepared = caller.call((node, call) -> {
            if (model.find(first).isPresent()) {
                node.service().deletes().delete(call, first, Command.ANY_LOG, false);
            }
            return node.service().logs().create(call, second, Map.of(), true);
        });
        if (prepared.ok()) {
            var rules = List.of(
                    new Rights.FileRule("anyone", first, List.of("create")),
                    new Rights.FileRule("anyone", NUMBERED, List.of("read")),
                    new Rights.FileRule("anyone", second, List.of(Scene.pick(random, List.of("read", "describe")))));
            Function<Rights, Verdict> needs = rights -> Verdict.of(rights.may(Effect.CREATE, first)
                    && Stream.of(Effect.values())
                            .allMatch(effect -> rights.may(effect, second) || !rights.mayOnNew(effect, second)));
            make(
                    random,
                    admin.write(rules),
                    Attempt.change(
                            "creates " + first,
                            needs,
                            (service, call) -> service.logs().create(call, first, Map.of(), false, 1)));
        }
    }

    /** Lets a user bring back or purge a log or a topic, with rules that lack one permission after the other. */
    private void recover(RandomGenerator random) throws Exception {
        String name = Scene.pick(random, List.of(ServiceAttempts.TOPIC, ServiceAttempts.LOG));
        caller.awaitEarlierCalls();
        var _ = caller.call((node, call) -> {
            node.service().deletes().delete(call, TopicName.of(name));
            return true;
        });
        caller.awaitEarlierCalls();
        List<ModelDeletions.Deleted> all = model.deletions.all().stream()
                .filter(deleted -> deleted.name().equals(name))
                .toList();
        if (all.isEmpty()) {
            return;
        }
        ModelDeletions.Deleted deleted = Scene.pick(random, all);
        String as = random.nextBoolean() ? name : Administration.otherName(name);
        String lacks = random.nextBoolean() ? name : as;
        for (String lacking : List.of("read", "delete", "create", "append", "")) {
            List<Rights.FileRule> rules = Stream.of(name, as)
                    .distinct()
                    .map(each -> new Rights.FileRule(
                            "anyone",
                            each + (random.nextInt(4) > 0 ? "" : Scene.pick(random, List.of("/*", "/0"))),
                            Stream.of("read", "delete", "create", "append", "consume", "alter")
                                    .filter(verb -> !each.equals(lacks) || !verb.equals(lacking))
                                    .toList()))
                    .toList();
            caller.awaitEarlierCalls();
            if (model.deletions.all().contains(deleted)) {
                make(random, admin.write(rules), service.recovering(random, deleted, as));
            }
        }
    }

    private void make(RandomGenerator random, AccessAdmin.InstalledFile file, Attempt attempt) throws Exception {
        boolean hasPassword = model.accessAt(model.index()).keySet().stream().anyMatch(key -> key.startsWith("user\0"));
        String user = hasPassword && random.nextBoolean() ? AccessAdmin.WITH_PASSWORD : AccessAdmin.WITH_TOKEN;
        var arrival = new Arrival();
        SimulatedClient.Request<Object> request = (node, _) -> {
            AccessControl control = file.at(node);
            Caller caller = user.equals(AccessAdmin.WITH_TOKEN)
                    ? control.identify(Principal.ANYONE, "Bearer " + AccessAdmin.TOKEN)
                    : logIn(node, control, arrival);
            arrival.applied = node.member().appliedIndex();
            return attempt.call().make(node, AccessAdmin.context(node, client, caller));
        };
        long began = model.index();
        client.say("with the name " + user + " " + attempt.predicate());
        Reply<Object> reply = attempt.kind() == Attempt.Kind.CHANGE
                ? caller.call(request)
                : Reply.callAt(
                        client,
                        random.nextBoolean()
                                ? scene.group.leader().orElse(client.anyNode(random))
                                : client.anyNode(random),
                        request);
        if (arrival.applied < 0 || !reply.isFinal()) {
            logins.values().remove(arrival.login);
            return;
        }
        client.say("gets " + (reply.ok() ? "an answer" : reply.code()));
        if (user.equals(AccessAdmin.WITH_TOKEN)) { // the one whose ACLs contradict each other
            model.arose(Operation.CALL_OF_LIMITED_USER);
        }
        boolean caughtUp = reply.ok() && attempt.kind() == Attempt.Kind.LINEARIZABLE_READ;
        judge(
                attempt,
                reply,
                caughtUp ? began : arrival.applied,
                arrival.login,
                index -> new Rights(scene.group, index, user, file.rules()));
        if (reply.ok() && attempt.shown() != null && began == model.index()) {
            var rights = new Rights(scene.group, began, user, file.rules());
            Object expected = attempt.shown().apply(rights);
            check(
                    reply.value().equals(expected),
                    "a listing shows what its caller may see",
                    () -> "found " + reply.value() + ", expected " + expected + " by " + rights);
        }
    }

    private Caller logIn(SimulatedNode.Running node, AccessControl control, Arrival arrival) throws Exception {
        if (!logins.containsKey(control)) {
            if (control.passwordsOf(AccessAdmin.WITH_PASSWORD).isEmpty()) {
                var _ = node.service().access().catchUp();
            }
            StoredPassword password = control.passwordsOf(AccessAdmin.WITH_PASSWORD).stream()
                    .findFirst()
                    .orElseThrow(() -> ServiceException.unavailable("the user is unknown"));
            String stored = node.logs().replica().access().get(password.key());
            logins.put(control, new Login(control.identifyUser(password), numberOf(stored)));
        }
        arrival.login = logins.get(control);
        return arrival.login.caller;
    }

    private static String numberOf(String storedPassword) {
        return storedPassword.substring(0, storedPassword.indexOf(' '));
    }

    /** The node may have based its decision on its state at any index from {@code oldest} on. */
    private void judge(Attempt attempt, Reply<?> reply, long oldest, Login login, LongFunction<Rights> rights) {
        Supplier<String> details =
                () -> "the call that " + attempt.predicate() + " has " + reply + " with " + rights.apply(model.index());
        Supplier<LongStream> indexes =
                () -> LongStream.iterate(model.index(), index -> index >= oldest, index -> index - 1);
        if (reply.ok()) {
            check(
                    indexes.get().anyMatch(index -> attempt.needs().apply(rights.apply(index)) != Verdict.REFUSED),
                    "a call needs its permissions",
                    details);
            check(
                    login == null || indexes.get().anyMatch(index -> isValid(login, index)),
                    "a deleted user's calls fail",
                    details);
        } else if (reply.code() == Code.PERMISSION_DENIED || reply.code() == Code.UNAUTHENTICATED) {
            check(
                    indexes.get().anyMatch(index -> attempt.needs().apply(rights.apply(index)) != Verdict.ALLOWED),
                    "the documented permissions are enough",
                    details);
        }
    }

    private boolean isValid(Login login, long index) {
        return model.accessAt(index).entrySet().stream()
                .anyMatch(entry -> entry.getKey().startsWith("user\0")
                        && numberOf(entry.getValue()).equals(login.password));
    }
}
