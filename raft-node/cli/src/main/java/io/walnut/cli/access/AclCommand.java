package io.walnut.cli.access;

import io.walnut.cli.options.ClientCommand;
import io.walnut.cli.options.UsageErrors;
import io.walnut.cli.output.Output;
import io.walnut.cli.output.PrintingCommand;
import io.walnut.cli.output.Terminal;
import io.walnut.client.Walnut;
import io.walnut.protocol.v1.AccessServiceGrpc;
import io.walnut.protocol.v1.AclEntry;
import io.walnut.protocol.v1.ChangeAclsRequest;
import io.walnut.protocol.v1.ListAclsRequest;
import io.walnut.text.Printable;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code walnut acl ...}: the permissions that are stored in the cluster. */
@Command(
        name = "acl",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "List, add, remove and import permissions, in the terms of Kafka's ACLs.")
public final class AclCommand implements Runnable {

    private static final List<String> COLUMNS =
            List.of("principal", "permission", "operation", "resource_type", "pattern_type", "name");

    @Spec
    CommandSpec spec;

    public static CommandLine withSubcommands(Terminal terminal) {
        return new CommandLine(new AclCommand())
                .addSubcommand(new Ls(terminal))
                .addSubcommand(new Add(terminal))
                .addSubcommand(new Rm(terminal))
                .addSubcommand(new Import(terminal));
    }

    @Override
    public void run() {
        throw UsageErrors.commandMissing(spec);
    }

    private static List<AclEntry> list(Walnut walnut) {
        return walnut.admin()
                .call(AccessServiceGrpc.getListAclsMethod(), ListAclsRequest.getDefaultInstance())
                .getAclsList();
    }

    private static void change(Walnut walnut, ChangeAclsRequest.Builder request) {
        var _ = walnut.admin().call(AccessServiceGrpc.getChangeAclsMethod(), request.build());
    }

    private static void print(Terminal terminal, Output output, List<AclEntry> acls) throws IOException {
        List<Map<String, @Nullable Object>> rows = new ArrayList<>();
        for (AclEntry acl : acls) {
            Map<String, @Nullable Object> row = new LinkedHashMap<>();
            row.put("principal", acl.getPrincipal());
            row.put("permission", acl.getPermission());
            row.put("operation", acl.getOperation());
            row.put("resource_type", acl.getResourceType());
            row.put("pattern_type", acl.getPatternType());
            row.put("name", acl.getName());
            rows.add(row);
        }
        output.print(terminal, COLUMNS, rows);
    }

    private static String principal(String user) {
        return user.startsWith("User:") ? user : "User:" + user;
    }

    @Command(name = "ls", aliases = "list", mixinStandardHelpOptions = true, description = "List the ACLs.")
    static final class Ls extends ClientCommand implements PrintingCommand {

        @Parameters(paramLabel = "USER", arity = "0..1", description = "Show only the ACLs that apply to this client.")
        @Nullable
        String user;

        Ls(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            String name = user == null ? null : user.replaceFirst("^(User:)?(CN=)?", "");
            print(
                    terminal,
                    client.output,
                    list(walnut).stream()
                            .filter(acl -> name == null
                                    || List.of("User:*", "User:" + name, "User:CN=" + name)
                                            .contains(acl.getPrincipal()))
                            .toList());
        }
    }

    /** The arguments that name some ACLs: one for each operation on each resource. */
    abstract static class AclChange extends ClientCommand {

        @Parameters(
                index = "0",
                paramLabel = "USER",
                description = "A user, the common name of a certificate, the subject of a token, or * for all.")
        String user;

        @Parameters(
                index = "1",
                paramLabel = "OPERATION",
                split = ",",
                arity = "1",
                description =
                        "One or more of read, write, create, delete, alter, describe, alter-configs and all, with commas.")
        List<String> operations;

        @Option(names = "--topic", paramLabel = "NAME", description = "A topic or log; * for all.")
        List<String> topics = new ArrayList<>();

        @Option(names = "--group", paramLabel = "NAME", description = "A Kafka group; * for all.")
        List<String> groups = new ArrayList<>();

        @Option(names = "--transactional-id", paramLabel = "ID", description = "A transactional id; * for all.")
        List<String> transactionalIds = new ArrayList<>();

        @Option(names = "--cluster", description = "The cluster.")
        boolean cluster;

        @Option(names = "--prefixed", description = "The names are prefixes.")
        boolean prefixed;

        @Option(names = "--deny", description = "The ACLs deny the operations, whatever other rules allow.")
        boolean deny;

        AclChange(Terminal terminal) {
            super(terminal);
        }

        List<AclEntry> named() {
            List<AclEntry> acls = new ArrayList<>();
            addTo(acls, "TOPIC", topics, prefixed);
            addTo(acls, "GROUP", groups, prefixed);
            addTo(acls, "TRANSACTIONAL_ID", transactionalIds, prefixed);
            addTo(acls, "CLUSTER", cluster ? List.of("kafka-cluster") : List.of(), false);
            if (acls.isEmpty()) {
                throw new ParameterException(
                        client.spec.commandLine(),
                        "no resource is named; add --topic, --group, --transactional-id or --cluster");
            }
            return acls;
        }

        private void addTo(List<AclEntry> acls, String type, List<String> names, boolean arePrefixes) {
            for (String name : names) {
                for (String operation : operations) {
                    acls.add(AclEntry.newBuilder()
                            .setPrincipal(principal(user))
                            .setHost("*")
                            .setPermission(deny ? "DENY" : "ALLOW")
                            .setOperation(operation
                                    .strip()
                                    .replaceAll("(?<=[a-z])(?=[A-Z])|-", "_")
                                    .toUpperCase(Locale.ROOT))
                            .setResourceType(type)
                            .setPatternType(arePrefixes ? "PREFIXED" : "LITERAL")
                            .setName(name)
                            .build());
                }
            }
        }
    }

    @Command(name = "add", mixinStandardHelpOptions = true, description = "Allow or deny operations on resources.")
    static final class Add extends AclChange {

        Add(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            List<AclEntry> acls = named();
            for (AclEntry acl : acls) {
                // Valid in Kafka, but much more likely a prefix in the style of the access file.
                if (acl.getName().endsWith("*") && (prefixed || acl.getName().length() > 1)) {
                    throw new ParameterException(
                            client.spec.commandLine(),
                            "found the name '" + Printable.of(acl.getName())
                                    + "', expected no * at its end; for a prefix, use --prefixed and leave out the *");
                }
            }
            change(walnut, ChangeAclsRequest.newBuilder().addAllAdd(acls));
            print(terminal, client.output, acls);
        }
    }

    @Command(
            name = "rm",
            aliases = "delete",
            mixinStandardHelpOptions = true,
            description = "Remove ACLs. Takes the same arguments as 'add'.")
    static final class Rm extends AclChange {

        Rm(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            List<AclEntry> acls = named();
            Set<AclEntry> present = Set.copyOf(list(walnut));
            for (AclEntry acl : acls) {
                // Otherwise, removing 'read' from a user that has 'all' would look like a success.
                if (!present.contains(acl)) {
                    throw new ParameterException(
                            client.spec.commandLine(),
                            Printable.of("nothing was removed, because there is no ACL '"
                                    + String.join(
                                            " ",
                                            acl.getPrincipal(),
                                            acl.getPermission(),
                                            acl.getOperation(),
                                            acl.getResourceType(),
                                            acl.getPatternType(),
                                            acl.getName())
                                    + "' among those that 'walnut acl ls' lists"));
                }
            }
            change(walnut, ChangeAclsRequest.newBuilder().addAllRemove(acls));
            print(terminal, client.output, acls);
        }
    }

    @Command(
            name = "import",
            mixinStandardHelpOptions = true,
            description = "Add the ACLs that 'kafka-acls.sh --list' has printed: all of them, or none.")
    static final class Import extends ClientCommand {

        @Parameters(paramLabel = "FILE", description = "The output of 'kafka-acls.sh --list'.")
        Path file;

        Import(Terminal terminal) {
            super(terminal);
        }

        @Override
        protected void run(Walnut walnut) throws IOException {
            List<AclEntry> acls;
            try {
                acls = KafkaAclListing.read(file);
            } catch (IllegalArgumentException | IOException e) {
                throw new ParameterException(
                        client.spec.commandLine(), Printable.of(String.valueOf(e.getMessage())), e);
            }
            change(walnut, ChangeAclsRequest.newBuilder().addAllAdd(acls));
            print(terminal, client.output, acls);
        }
    }
}
