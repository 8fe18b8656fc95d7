package io.walnut.simulation.access;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Splitter;
import com.google.common.hash.Hashing;
import io.walnut.node.security.AccessControl;
import io.walnut.node.security.AccessControls;
import io.walnut.node.security.Acl;
import io.walnut.node.security.Acl.Operation;
import io.walnut.node.security.Acl.ResourceType;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Principal;
import io.walnut.node.security.StoredPassword.Mechanism;
import io.walnut.node.service.AccessOperations;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceException.Code;
import io.walnut.simulation.access.Rights.FileRule;
import io.walnut.simulation.cluster.SimulatedNode;
import io.walnut.simulation.model.Model;
import io.walnut.simulation.workload.Reply;
import io.walnut.simulation.workload.Scene;
import io.walnut.simulation.workload.SimulatedClient;
import io.walnut.wal.logs.StateVersion;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SortedMap;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** Changes the access file, the ACLs and the passwords. See docs/operate/access.md. */
final class AccessAdmin {
    static final String WITH_TOKEN = "tom";
    static final String WITH_PASSWORD = "sue";
    static final String TOKEN = "the-token-of-tom";
    private static final Principal ADMIN = new Principal(Principal.Role.ADMIN, "root");
    static final List<String> VERBS =
            List.of("read", "append", "consume", "create", "alter", "trim", "delete", "webhook");
    private static final int MAX_ACLS = 12;

    final SimulatedClient client;
    private final Scene scene;
    private final Model model;
    private InstalledFile file;

    /** Whether a change of this admin may still be applied. */
    private boolean inDoubt;

    /** An access file, and the rules that each run of a node has loaded from it. */
    record InstalledFile(List<FileRule> rules, Path path, Map<SimulatedNode.Running, AccessControl> controls) {
        AccessControl at(SimulatedNode.Running node) throws IOException {
            if (!controls.containsKey(node)) {
                controls.put(node, control(node, path));
            }
            return controls.get(node);
        }
    }

    AccessAdmin(Scene scene) {
        this.scene = scene;
        this.model = scene.model;
        this.client = new SimulatedClient(scene, "The security officer");
    }

    private static AccessControl control(SimulatedNode.Running node, Path accessFile) throws IOException {
        return AccessControls.of(
                node.node().id,
                accessFile,
                node.service().catalog().names(),
                node.logs().replica()::access,
                node.node().environment);
    }

    static CallContext context(SimulatedNode.Running node, SimulatedClient client, Caller caller) {
        return new CallContext("call", caller, client, OptionalLong.empty(), node.node().environment)
                .withTimeout(Duration.ofSeconds(15));
    }

    /** Installs the first file if there is none. */
    InstalledFile file(RandomGenerator random) throws IOException {
        if (file == null) {
            rewriteFile(random);
        }
        return file;
    }

    private void rewriteFile(RandomGenerator random) throws IOException {
        List<FileRule> rules = Stream.generate(() -> anyRule(random))
                .limit(1 + random.nextInt(6))
                .toList();
        client.say("installs the rights " + rules);
        file = write(rules);
    }

    InstalledFile allButOneVerb(RandomGenerator random) throws IOException {
        String lacking = Scene.pick(random, VERBS);
        return write(List.of(new FileRule(
                "anyone",
                "*",
                VERBS.stream().filter(verb -> !verb.equals(lacking)).toList())));
    }

    InstalledFile write(List<FileRule> rules) throws IOException {
        Path path = scene.group.newDirectory().resolve("access.yaml");
        Files.writeString(
                path,
                "rights: " + rules + "\ntokens: [{who: \"client:" + WITH_TOKEN + "\", sha256: \""
                        + Hashing.sha256().hashString(TOKEN, UTF_8) + "\"}]\n");
        return new InstalledFile(rules, path, new HashMap<>());
    }

    private static FileRule anyRule(RandomGenerator random) {
        List<String> verbs = VERBS.stream().filter(_ -> random.nextBoolean()).toList();
        return new FileRule(
                Scene.pick(
                        random,
                        List.of("client:" + WITH_TOKEN, "client:" + WITH_TOKEN, "client:" + WITH_PASSWORD, "anyone")),
                Scene.pick(
                        random,
                        List.of(
                                "*",
                                "*",
                                "t",
                                "t*",
                                "t/*",
                                "t/0",
                                "t/1",
                                "a",
                                "a*",
                                "_kafka/groups/g",
                                "_kafka/transactions/stream-*")),
                verbs.isEmpty() || random.nextInt(8) == 0
                        ? List.of(Scene.pick(random, List.of("describe", "webhook")))
                        : verbs);
    }

    private static Acl anyAcl(RandomGenerator random) {
        ResourceType type = random.nextInt(3) > 0
                ? ResourceType.TOPIC
                : Scene.pick(
                        random,
                        List.of(
                                ResourceType.GROUP,
                                ResourceType.GROUP,
                                ResourceType.CLUSTER,
                                ResourceType.TRANSACTIONAL_ID));
        boolean allows = random.nextInt(3) > 0;
        String pattern = Scene.pick(
                random,
                switch (type) {
                    case TOPIC ->
                        allows
                                ? List.of("*", "*", "t", "t/*", "t*", "t/0", "a", "a*")
                                : List.of("t", "t/0", "t/1", "t/*", "a", "a.dead-letters");
                    case GROUP -> List.of("*", "g", "h");
                    case TRANSACTIONAL_ID -> List.of("*", "stream-1", "stream-*");
                    case CLUSTER -> List.of(Acl.CLUSTER);
                });
        boolean prefixed = pattern.length() > 1 && pattern.endsWith("*");
        Operation operation = Scene.pick(
                random,
                List.of(
                        Operation.ALL,
                        Operation.ALL,
                        Operation.READ,
                        Operation.READ,
                        Operation.WRITE,
                        Operation.CREATE,
                        Operation.DELETE,
                        Operation.ALTER,
                        Operation.ALTER_CONFIGS,
                        Operation.DESCRIBE));
        return Acl.of(
                "User:"
                        + Scene.pick(
                                random,
                                List.of("*", "*", WITH_TOKEN, "CN=" + WITH_TOKEN, WITH_PASSWORD, WITH_PASSWORD)),
                Acl.ANY_HOST,
                allows ? "ALLOW" : "DENY",
                operation.name(),
                type.name(),
                prefixed ? "PREFIXED" : "LITERAL",
                prefixed ? pattern.substring(0, pattern.length() - 1) : pattern);
    }

    void change(RandomGenerator random) throws Exception {
        if (model.version() < StateVersion.ACCESS_TABLE) {
            return;
        }
        switch (passwords().isEmpty() ? random.nextInt(1, 5) : random.nextInt(10)) {
            case 0 -> rewriteFile(random);
            case 1, 2 -> changePassword(random);
            case 3 -> tryWithoutFile(random);
            default ->
                changeAcls(
                        random,
                        Stream.generate(() -> anyAcl(random))
                                .limit(random.nextInt(6))
                                .toList());
        }
    }

    private SortedMap<String, String> table() {
        return model.accessAt(model.index());
    }

    private interface Change {
        int make(AccessOperations access, CallContext call) throws ServiceException;
    }

    /** Returns the number of changes, unless the call or an earlier one has an unknown outcome. */
    private Optional<Integer> make(RandomGenerator random, Change change) throws Exception {
        InstalledFile installed = file(random);
        Reply<Integer> reply = Reply.callAt(
                client,
                scene.group.leader().orElse(client.anyNode(random)),
                (node, _) -> change.make(
                        node.service().access(),
                        context(node, client, installed.at(node).identify(ADMIN, null))));
        check(reply.ok() || !reply.isFinal(), "an admin may do everything", reply::toString);
        boolean exact = !inDoubt;
        inDoubt = reply.ok() ? inDoubt && reply.value() == 0 : inDoubt || reply.inDoubt();
        return Optional.ofNullable(reply.value()).filter(_ -> exact);
    }

    /** Allows something on a topic, and denies it on one of its partitions. */
    void contradict(RandomGenerator random, String log) throws Exception {
        String operation = Scene.pick(random, List.of("ALL", "READ"));
        changeAcls(
                random,
                List.of(
                        Acl.of("User:*", Acl.ANY_HOST, "ALLOW", operation, "TOPIC", "LITERAL", Scene.nameOf(log)),
                        Acl.of("User:" + WITH_TOKEN, Acl.ANY_HOST, "DENY", operation, "TOPIC", "LITERAL", log)));
    }

    private void changeAcls(RandomGenerator random, List<Acl> added) throws Exception {
        List<Acl> before = Rights.aclsIn(table());
        List<Acl> removed = before.stream()
                .filter(acl -> random.nextInt(MAX_ACLS) < before.size() / 3 && !added.contains(acl))
                .toList();
        client.say("adds the ACLs " + added + " and removes " + removed);
        Set<Acl> expected = new HashSet<>(before);
        expected.addAll(added);
        int count = expected.size() - before.size() + removed.size();
        removed.forEach(expected::remove);
        make(random, (access, call) -> access.changeAcls(call, added, removed))
                .ifPresent(changed -> check(
                        changed == count && Set.copyOf(Rights.aclsIn(table())).equals(expected),
                        "a change of access is whole",
                        () -> changed + " changes have left " + Rights.aclsIn(table())));
    }

    /** Returns the fields of the stored passwords. */
    private Map<Mechanism, List<String>> passwords() {
        Map<Mechanism, List<String>> passwords = new EnumMap<>(Mechanism.class);
        for (Mechanism mechanism : Mechanism.values()) {
            Optional.ofNullable(table().get(passwordKey(mechanism)))
                    .ifPresent(
                            value -> passwords.put(mechanism, Splitter.on(' ').splitToList(value)));
        }
        return passwords;
    }

    private static String passwordKey(Mechanism mechanism) {
        return "user\0" + WITH_PASSWORD + "\0" + mechanism;
    }

    /** Like {@code walnut user} for both mechanisms, or like Kafka's tools for one. */
    private void changePassword(RandomGenerator random) throws Exception {
        Map<Mechanism, List<String>> before = passwords();
        List<Mechanism> mechanisms = random.nextBoolean()
                ? List.of(Mechanism.values())
                : List.of(Scene.pick(random, List.of(Mechanism.values())));
        boolean removes = !before.isEmpty() && random.nextInt(3) == 0;
        String salt = Long.toHexString(random.nextLong() | Long.MIN_VALUE);
        long id = random.nextLong();
        Map<Mechanism, List<String>> expected = new EnumMap<>(Mechanism.class);
        before.forEach((mechanism, fields) -> {
            // A password that was set for both mechanisms stops working for both.
            boolean outdated = !removes
                    && mechanisms.stream()
                            .anyMatch(set -> before.containsKey(set)
                                    && before.get(set).get(2).equals(fields.get(2)));
            if (!mechanisms.contains(mechanism) && !outdated) {
                expected.put(mechanism, fields);
            }
        });
        for (Mechanism mechanism : removes ? List.<Mechanism>of() : mechanisms) {
            String keptId =
                    before.containsKey(mechanism) ? before.get(mechanism).getFirst() : Long.toString(id);
            expected.put(mechanism, List.of(keptId, "4096", salt, "AAAA", "AAAA"));
        }
        client.say((removes ? "removes" : "sets") + " the password of " + WITH_PASSWORD + " for " + mechanisms);
        make(
                        random,
                        (access, call) -> removes
                                ? access.changePasswords(
                                        call,
                                        List.of(),
                                        mechanisms.stream()
                                                .map(each -> new AccessOperations.PasswordName(WITH_PASSWORD, each))
                                                .toList())
                                : access.changePasswords(
                                        call,
                                        mechanisms.stream()
                                                .map(each -> AccessControls.password(WITH_PASSWORD, each, id, salt))
                                                .toList(),
                                        List.of()))
                .ifPresent(_ -> check(
                        passwords().equals(expected),
                        "a change of access is whole",
                        () -> passwords() + ", expected " + expected));
    }

    /** A node without TLS refuses users and ACLs. A node without an access file refuses to remove the last ACL. */
    private void tryWithoutFile(RandomGenerator random) throws Exception {
        List<Acl> all = Rights.aclsIn(table());
        Acl acl = anyAcl(random);
        int kind = random.nextInt(all.isEmpty() || inDoubt ? 2 : 3);
        client.say("tries a change that would not be enforced");
        Reply<Integer> reply =
                Reply.callAt(client, scene.group.leader().orElse(client.anyNode(random)), (node, plaintext) -> {
                    AccessOperations access = node.service().access();
                    return switch (kind) {
                        case 0 -> access.changeAcls(plaintext, List.of(acl), List.of());
                        case 1 ->
                            access.changePasswords(
                                    plaintext,
                                    List.of(AccessControls.password(WITH_PASSWORD, Mechanism.SHA_256, 1, "AAAA")),
                                    List.of());
                        default ->
                            access.changeAcls(
                                    context(node, client, control(node, null).identify(ADMIN, null)), List.of(), all);
                    };
                });
        check(!reply.isFinal() || reply.code() == Code.REFUSED, "permissions stay in force", reply::toString);
    }
}
