package io.walnut.wal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.walnut.wal.SealedFiles.Part;
import io.walnut.wal.internal.segment.Segment;
import io.walnut.wal.io.FaultyStorage;
import io.walnut.wal.io.QuietLog;
import io.walnut.wal.recovery.RecoveryPolicy;
import io.walnut.wal.tool.ManifestRebuild;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.assertj.core.api.Assertions;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("full")
@ExtendWith(QuietLog.class)
class SealedFilesTest {
    private static final List<String> ALL =
            IntStream.range(0, 9).mapToObj(i -> "record-" + i).toList();
    private static final LsnRange MIDDLE = new LsnRange(3, 6);

    @TempDir
    Path directory;

    /** Two sealed segments and an active one, of three records each. */
    private static Wal filled(Wal wal) throws WalException {
        for (int i = 0; i < ALL.size(); i++) {
            if (i % 3 == 0) {
                wal.roll();
            }
            wal.append(Logs.batch(ALL.get(i)));
        }
        return wal;
    }

    private static WalRecord copy(long lsn) {
        return new WalRecord(lsn, 7, StandardCharsets.UTF_8.encode(ALL.get((int) lsn)));
    }

    @ParameterizedTest
    @ValueSource(strings = {"replace", "quarantine", "pack"})
    void aPowerCutAtAnyStepLeavesTheOldSegmentsOrTheNewOne(String how) throws Exception {
        boolean quarantines = how.equals("quarantine");
        List<String> kept = Stream.of(1, 3, 4, 6, 7, 8).map(ALL::get).toList();
        boolean done = false;
        for (int step = 1; !done; step++) {
            FaultyStorage storage = new FaultyStorage();
            Wal wal = filled(Wal.open(storage, Logs.inline()));
            storage.crashAt(storage.operations() + step);
            try {
                for (int twice = 0;
                        twice < 2;
                        twice++) { // the second time, the old file has an id above that of the tail
                    var lsns = new LsnRange(0, 6);
                    SealedFiles.Source some = lsn -> lsn > 4 ? null : wal.read(lsn <= 1 ? 1 : Math.max(3, lsn));
                    assertThat(
                                    how.equals("pack")
                                            ? wal.sealedFiles().pack(lsns, some)
                                            : wal.sealedFiles().replace(lsns, some, quarantines ? "why" : null))
                            .hasValue(6);
                }
                done = true;
            } catch (FaultyStorage.Crash e) {
                // The images show what is left.
            }
            for (Map<String, byte[]> image : storage.crashImages().choose(12, new Random(step))) {
                FaultyStorage disk = FaultyStorage.of(image);
                try (Wal again = Wal.open(disk, Logs.inline().withVerification(WalOptions.Verification.FULL))) {
                    List<String> found = Logs.contents(again);
                    assertThat(found).as("step " + step).isIn(done ? List.of(kept) : List.of(ALL, kept));
                    assertThat(disk.exists(Segment.name(0) + ".quarantined"))
                            .isEqualTo(quarantines && found.equals(kept));
                }
            }
        }
    }

    @Test
    void packingRemovesThePaddingThatASampleHasPredicted() throws Exception {
        var random = new Random(1);
        try (Wal wal = Wal.open(new FaultyStorage(), Logs.inline().withSizes(4 << 20, 8 << 10, 64 << 10))) {
            for (int i = 0; i < 500; i++) {
                wal.append(Logs.batch("x".repeat(random.nextInt(i % 10 == 0 ? 6_000 : 200))));
            }
            wal.roll();
            List<String> contents = Logs.contents(wal);
            SealedFiles files = wal.sealedFiles();
            Part padded = files.parts().getFirst();
            long padding = files.paddingBytes(padded);
            assertThat(files.isOriginal(padded)).isTrue();

            assertThat(files.pack(padded.lsns(), wal::read)).hasValue(500);

            Part packed = files.parts().getFirst();
            assertThat(padded.bytes() - packed.bytes()).isCloseTo(padding, Assertions.withinPercentage(5));
            assertThat(files.paddingBytes(packed)).isZero();
            assertThat(files.isOriginal(packed)).isFalse();
            assertThat(Logs.contents(wal)).isEqualTo(contents);
            wal.truncateAfter(254);
            assertThat(Logs.contents(wal)).isEqualTo(contents.subList(0, 255));
        }
    }

    @Test
    void aHoleIsFilled() throws Exception {
        filled(Wal.open(directory, Logs.inline())).close();
        Files.delete(directory.resolve(Segment.name(1)));
        try (Wal wal = Wal.open(
                directory,
                Logs.inline()
                        .withRecovery(
                                RecoveryPolicy.defaults().withOnCorruption(RecoveryPolicy.OnCorruption.QUARANTINE)))) {
            assertThat(wal.sealedFiles().parts())
                    .filteredOn(Part::isHole)
                    .extracting(Part::lsns)
                    .containsExactly(MIDDLE);
            assertThat(wal.sealedFiles().replace(MIDDLE, SealedFilesTest::copy, "lost"))
                    .hasValue(6);
        }
        assertThat(reopened()).isEqualTo(ALL);
    }

    @Test
    void nothingIsReplacedAfterATruncationOrInsideASegment() throws Exception {
        try (Wal wal = filled(Wal.open(new FaultyStorage(), Logs.inline()))) {
            assertThat(wal.sealedFiles().replace(new LsnRange(4, 6), _ -> null, null))
                    .isEmpty();
            assertThat(wal.sealedFiles().replace(new LsnRange(6, 9), _ -> null, null))
                    .isEmpty();
            assertThat(wal.sealedFiles()
                            .replace(
                                    MIDDLE,
                                    _ -> {
                                        wal.truncateAfter(7);
                                        return null;
                                    },
                                    null))
                    .isEmpty();
            assertThat(Logs.contents(wal)).isEqualTo(ALL.subList(0, 8));
        }
    }

    /** Otherwise a cleaner, which works from the start of the log, would never get past it. */
    @Test
    void aSegmentThatEndsWhereTheLogStartsIsReplaced() throws Exception {
        try (Wal wal = filled(Wal.open(directory, Logs.inline()))) {
            wal.trimBefore(5);
            wal.truncateAfter(4);
            wal.append(Logs.batch("again"));
            var trimmed = new LsnRange(3, 5);
            assertThat(wal.sealedFiles().parts()).extracting(Part::lsns).containsExactly(trimmed);

            assertThat(wal.sealedFiles().pack(trimmed, _ -> null)).hasValue(5);
        }
        assertThat(reopened()).containsExactly("again");
        try (Stream<Path> files = Files.list(directory)) {
            assertThat(files.filter(Files::isRegularFile).toList())
                    .allSatisfy(file -> assertThat(file)
                            .content(StandardCharsets.ISO_8859_1)
                            .doesNotContain(ALL.get(4)));
        }
    }

    @Test
    void aManifestFromBeforeATruncationIsRecognisedAndRebuilt() throws Exception {
        Path manifest = directory.resolve("MANIFEST");
        byte[] old;
        List<String> expected;
        try (Wal wal = filled(Wal.open(directory, Logs.inline()))) {
            old = Files.readAllBytes(manifest);
            wal.truncateAfter(3);
            for (int i = 0; i < 5; i++) {
                wal.append(Logs.batch("again"));
            }
            assertThat(wal.sealedFiles().replace(new LsnRange(0, 3), _ -> null, null))
                    .isPresent();
            expected = Logs.contents(wal);
        }
        Files.write(manifest, old);
        WalCorruptException refusal = Assertions.catchThrowableOfType(WalCorruptException.class, this::reopened);
        assertThat(ManifestRebuild.isOutdated(directory, refusal.report().orElseThrow()))
                .isTrue();
        ManifestRebuild.run(directory);
        assertThat(reopened()).isEqualTo(expected);
    }

    @Test
    void aManifestIsNotRebuiltOverAMissingSegment() throws Exception {
        filled(Wal.open(directory, Logs.inline())).close();
        Files.delete(directory.resolve(Segment.name(1)));
        assertThatThrownBy(() -> ManifestRebuild.run(directory))
                .isInstanceOf(WalCorruptException.class)
                .hasMessageContaining("does not follow");
    }

    private List<String> reopened() throws WalException {
        try (Wal wal = Wal.open(directory, Logs.inline())) {
            return Logs.contents(wal);
        }
    }
}
