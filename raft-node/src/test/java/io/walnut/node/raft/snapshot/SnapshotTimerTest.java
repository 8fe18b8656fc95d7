package io.walnut.node.raft.snapshot;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.time.Duration;
import org.junit.jupiter.api.Test;

class SnapshotTimerTest {
    private final FakeMember member = new FakeMember();
    private long nowNanos;
    private final SnapshotTimer timer = new SnapshotTimer("n1", 1_000, Duration.ofMinutes(10), member, () -> nowNanos);

    private static final class FakeMember implements SnapshotTimer.Member {
        long bytes = 1;
        long needed;
        boolean shortOfSpace;
        boolean failing;
        int snapshots;
        int timesFreed;
        int finished;
        boolean muchToFree;

        @Override
        public boolean hasMuchToFree() {
            return muchToFree;
        }

        @Override
        public long bytesSinceSnapshot() {
            return bytes;
        }

        @Override
        public long neededLsn() {
            return needed;
        }

        @Override
        public boolean isShortOfSpace() {
            return shortOfSpace;
        }

        @Override
        public void takeSnapshot() {
            snapshots++;
        }

        @Override
        public void finishFreeingSpace() {
            finished++;
        }

        @Override
        public void freeSpace() throws IOException {
            timesFreed++;
            if (failing) {
                throw new IOException("no space (planted)");
            }
        }
    }

    private void checkEverySecond(int seconds) {
        for (int i = 0; i < seconds; i++) {
            nowNanos += Duration.ofSeconds(1).toNanos();
            timer.check();
        }
    }

    @Test
    void aTrimIsLeftToTheUsualTimeWhileThereIsSpace() {
        member.needed = 100;
        checkEverySecond(60);
        assertThat(member.timesFreed).isZero();
        assertThat(member.snapshots).isZero();
        checkEverySecond(600);
        assertThat(member.snapshots).isOne();
    }

    @Test
    void aTrimOnAFullDiskFreesSpaceSoonAndOnce() {
        member.shortOfSpace = true;
        checkEverySecond(60);
        assertThat(member.timesFreed).as("what was trimmed before the start").isOne();
        member.needed = 100;
        checkEverySecond(5);
        assertThat(member.timesFreed).isEqualTo(2);
        int finished = member.finished;
        checkEverySecond(500);
        assertThat(member.timesFreed).as("nothing more to give back").isEqualTo(2);
        assertThat(member.finished).as("but what had to be kept").isGreaterThan(finished + 400);
        member.needed = Long.MAX_VALUE;
        checkEverySecond(5);
        assertThat(member.timesFreed).isEqualTo(3);
    }

    @Test
    void aTrimBeforeTheDiskWasFullCounts() {
        checkEverySecond(10);
        member.needed = Long.MAX_VALUE;
        checkEverySecond(10);
        member.needed = 500; // a new record
        checkEverySecond(10);
        member.shortOfSpace = true;
        checkEverySecond(5);
        assertThat(member.timesFreed).isOne();
    }

    @Test
    void aFailureIsTriedAgainMoreAndMoreRarely() {
        member.shortOfSpace = true;
        member.failing = true;
        member.needed = 100;
        checkEverySecond(600);
        assertThat(member.timesFreed).isBetween(5, 9);
        member.failing = false;
        checkEverySecond(300);
        int made = member.timesFreed;
        checkEverySecond(300);
        assertThat(member.timesFreed).isEqualTo(made);
    }

    @Test
    void oneTrimAfterAnotherDoesNotMakeASnapshotEach() {
        member.shortOfSpace = true;
        for (int i = 0; i < 60; i++) {
            member.needed++;
            checkEverySecond(1);
        }
        assertThat(member.timesFreed).isEqualTo(12);
    }

    @Test
    void whatRetentionHasLeftIsFreedEvenIfNothingMoreIsAppended() {
        member.bytes = 0;
        checkEverySecond(1_000);
        assertThat(member.timesFreed).isZero();
        member.muchToFree = true;
        checkEverySecond(30);
        assertThat(member.timesFreed).isOne();
    }
}
