package io.walnut.cli.access;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.protocol.v1.AclEntry;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Collectors;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class KafkaAclListingTest {

    private static final String CHARACTERS = "ab ,=()`:@$*\u00e4";

    private static String text(Random random) {
        return "x"
                + random.ints(random.nextInt(12), 0, CHARACTERS.length())
                        .mapToObj(at -> CHARACTERS.substring(at, at + 1))
                        .collect(Collectors.joining());
    }

    @Test
    void whatKafkaPrintsIsReadBackHoweverItWasSaved(@TempDir Path directory) throws IOException {
        long seed = Long.getLong("walnut.seed", System.nanoTime());
        var random = new Random(seed);
        for (int round = 0; round < 200; round++) {
            List<AclEntry> acls = new ArrayList<>();
            var listing = new StringBuilder(random.nextBoolean() ? "\uFEFF" : "");
            boolean wide = !listing.isEmpty() && random.nextBoolean();
            for (int resources = 1 + random.nextInt(3); resources > 0; resources--) {
                var resource = new ResourcePattern(
                        ResourceType.GROUP,
                        text(random),
                        random.nextBoolean() ? PatternType.LITERAL : PatternType.PREFIXED);
                var entry = new AccessControlEntry(
                        "User:" + text(random),
                        "*",
                        AclOperation.ALTER_CONFIGS,
                        random.nextBoolean() ? AclPermissionType.ALLOW : AclPermissionType.DENY);
                listing.append("Current ACLs for resource `" + resource + "`: \n\t" + entry + " \n\n");
                acls.add(AclEntry.newBuilder()
                        .setPrincipal(entry.principal())
                        .setHost("*")
                        .setOperation("ALTER_CONFIGS")
                        .setPermission(entry.permissionType().name())
                        .setResourceType("GROUP")
                        .setName(resource.name())
                        .setPatternType(resource.patternType().name())
                        .build());
            }
            Path file = Files.writeString(
                    directory.resolve("acls.txt"),
                    listing.toString().replace("\n", random.nextBoolean() ? "\r\n" : "\n"),
                    wide ? StandardCharsets.UTF_16LE : StandardCharsets.UTF_8);
            assertThat(KafkaAclListing.read(file)).as("seed %d", seed).isEqualTo(acls);
        }
    }

    @Test
    void anyOtherLineIsAnError() {
        assertThatThrownBy(() ->
                        KafkaAclListing.parse("\n(principal=User:a, host=*, operation=READ, permissionType=DENY)"))
                .hasMessageContaining("line 2");
        assertThatThrownBy(() -> KafkaAclListing.parse("")).hasMessageContaining("no ACL");
    }
}
