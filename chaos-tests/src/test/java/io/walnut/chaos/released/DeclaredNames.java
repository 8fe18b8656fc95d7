package io.walnut.chaos.released;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.dataformat.yaml.YAMLMapper;
import com.google.common.io.Resources;
import com.google.common.reflect.ClassPath;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Descriptors.FileDescriptor;
import com.google.protobuf.Message;
import io.walnut.cli.WalnutCli;
import io.walnut.node.metrics.Metric;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import picocli.CommandLine;

/** The names that can be listed without a node: commands, options, metrics, gRPC's calls and messages, and the routes of the REST port. */
final class DeclaredNames {
    private final Listing names = new Listing();

    private DeclaredNames() {}

    static Listing list() throws Exception {
        var declared = new DeclaredNames();
        declared.addCommand("walnut", WalnutCli.commandLine());
        for (Metric metric : Metric.values()) {
            declared.names.add("metrics", metric + " " + metric.type() + " " + metric.labels());
        }
        declared.addProtocol();
        declared.addRoutes();
        return declared.names;
    }

    private void addCommand(String name, CommandLine command) {
        for (var option : command.getCommandSpec().options()) {
            if (!option.inherited()) {
                String value = option.arity().min() > 0 ? "=" : "";
                List.of(option.names()).forEach(each -> names.add("options of " + name, each + value));
                if (option.negatable()) {
                    names.add("options of " + name, option.longestName().replaceFirst("--", "--no-"));
                }
            }
        }
        command.getSubcommands().forEach((word, below) -> {
            names.add("commands of " + name, word);
            addCommand(name + " " + word, below);
        });
    }

    private void addProtocol() throws Exception {
        Set<FileDescriptor> files = new HashSet<>();
        for (var info : ClassPath.from(getClass().getClassLoader()).getTopLevelClassesRecursive("io.walnut.protocol")) {
            if (Message.class.isAssignableFrom(info.load())) {
                files.add(((Descriptor) info.load().getMethod("getDescriptor").invoke(null)).getFile());
            }
        }
        for (FileDescriptor file : files) {
            file.getMessageTypes().forEach(this::addMessage);
            file.getEnumTypes().forEach(this::addEnum);
            file.getServices().stream()
                    .flatMap(service -> service.getMethods().stream())
                    .forEach(call -> names.add(
                            "calls of " + call.getService().getFullName(),
                            "%s(%s%s) %s%s"
                                    .formatted(
                                            call.getName(),
                                            call.isClientStreaming() ? "stream " : "",
                                            call.getInputType().getName(),
                                            call.isServerStreaming() ? "stream " : "",
                                            call.getOutputType().getName())));
        }
    }

    private void addMessage(Descriptor message) {
        for (FieldDescriptor field : message.getFields()) {
            String type = switch (field.getType()) {
                case MESSAGE -> field.getMessageType().getName();
                case ENUM -> field.getEnumType().getName();
                default -> field.getType().name();
            };
            names.add(
                    "message " + message.getFullName(),
                    field.getName() + " = " + field.getNumber() + (field.isRepeated() ? " repeated " : " ") + type);
        }
        message.getNestedTypes().forEach(this::addMessage);
        message.getEnumTypes().forEach(this::addEnum);
    }

    private void addEnum(EnumDescriptor type) {
        type.getValues()
                .forEach(value -> names.add("enum " + type.getFullName(), value.getName() + " = " + value.getNumber()));
    }

    /** {@code OpenApiTest} checks that the port does what this file says. */
    private void addRoutes() throws IOException {
        JsonNode api = new YAMLMapper()
                .readTree(Resources.toByteArray(Resources.getResource("io/walnut/node/rest/openapi.yaml")));
        api.required("paths")
                .forEachEntry((path, methods) -> methods.forEachEntry((method, operation) -> {
                    if (operation.has("responses")) {
                        String route = "route " + method + " " + path;
                        operation.path("responses").forEachEntry((status, _) -> names.add(route, "status " + status));
                        for (JsonNode given : operation.path("parameters")) {
                            JsonNode parameter = given.has("$ref")
                                    ? api.requiredAt(given.path("$ref").asText().substring(1))
                                    : given;
                            names.add(
                                    route,
                                    parameter.path("in").asText() + " "
                                            + parameter.path("name").asText());
                        }
                    }
                }));
        api.requiredAt("/components/schemas").forEachEntry((name, schema) -> addSchema("schema " + name, "", schema));
    }

    private void addSchema(String subject, String prefix, JsonNode schema) {
        schema.path("enum").forEach(value -> names.add(subject, prefix + "=" + value.asText()));
        schema.path("properties").forEachEntry((name, field) -> {
            names.add(subject, prefix + name + " " + field.path("type").asText());
            addSchema(subject, prefix + name + ".", field.has("items") ? field.get("items") : field);
        });
    }
}
