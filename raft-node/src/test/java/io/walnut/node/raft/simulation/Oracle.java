package io.walnut.node.raft.simulation;

import static io.walnut.node.simulation.BrokenRule.check;
import static java.nio.charset.StandardCharsets.US_ASCII;

import com.google.common.base.Strings;
import com.google.common.cache.CacheBuilder;
import com.google.common.cache.CacheLoader;
import com.google.common.cache.LoadingCache;
import io.walnut.node.raft.RaftGroupNode;
import io.walnut.node.raft.RecordingState.Command;
import io.walnut.node.raft.simulation.Machines.Running;
import io.walnut.node.raft.state.Applied;
import io.walnut.node.raft.state.SubmitException;
import io.walnut.node.simulation.BrokenRule;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.TreeMap;
import java.util.WeakHashMap;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Judges the answers that clients get. It learns what is durable by searching the bytes of the simulated disks, and never asks a WAL. Any
 * thread may report to it. That only records the facts, because it must not hold up a member; the thread of the run then {@link #judge}s.
 */
final class Oracle {
    /** Each command begins with this and its number, and is sent only once. The length lets a search skip most bytes. */
    private static final String MARK = "<".repeat(32);

    private static final int DIGITS = 7;
    private static final Pattern START = Pattern.compile(MARK + "\\d{" + DIGITS + "}");

    /** Each check keeps a version of the disks on the heap. */
    private static final int MAX_WAITING_CHECKS = 40;

    private final Machines machines;
    private final AtomicInteger submitted = new AtomicInteger();
    private final AtomicLong lastAcknowledged = new AtomicLong(-1);
    private final List<Set<String>> pastVoters = new CopyOnWriteArrayList<>();
    private final Queue<Runnable> checks = new ConcurrentLinkedQueue<>();

    // Owned by the thread of the run.
    private final List<Command> history = new ArrayList<>();
    private final List<Integer> numbers = new ArrayList<>(); // of the history
    private final Map<Running, Integer> compared = new WeakHashMap<>();
    private final BitSet applied = new BitSet();
    private final BitSet refused = new BitSet();
    private final LoadingCache<byte[], BitSet> commandsByFile =
            CacheBuilder.newBuilder().weakKeys().build(CacheLoader.from(Oracle::commandsIn));
    private int acknowledgements;

    Oracle(Machines machines) {
        this.machines = machines;
    }

    /** A command from just before its submission. */
    final class Submission {
        final String text;
        private final Running leader;
        private final long acknowledgedBefore = lastAcknowledged.get();
        private final int changesBefore = pastVoters.size();
        private final Set<String> votersBefore;

        private Submission(Running leader, int padding) {
            this.text = MARK + Strings.padStart("" + submitted.getAndIncrement(), DIGITS, '0') + ".".repeat(padding);
            this.leader = leader;
            this.votersBefore = voters(leader.node());
        }

        void answered(@Nullable Applied result, @Nullable Throwable failure) {
            if (result != null) {
                Map<String, List<byte[]>> disks = new TreeMap<>();
                machines.all().forEach(machine -> disks.put(machine.id(), machine.disk.durableFiles()));
                // The entry was committed by the voters of some moment between its submission and now.
                List<Set<String>> voters = new ArrayList<>(List.of(votersBefore, voters(leader.node())));
                pastVoters.stream().skip(changesBefore).forEach(voters::add);
                lastAcknowledged.accumulateAndGet(result.index(), Math::max);
                checks.add(() -> checkAcknowledged(result, voters, disks));
            } else if ((failure instanceof CompletionException ? failure.getCause() : failure)
                            instanceof SubmitException e
                    && !(e instanceof SubmitException.OutcomeUnknown)) {
                checks.add(() -> refused.set(number(text)));
            }
        }

        private void checkAcknowledged(Applied result, List<Set<String>> voters, Map<String, List<byte[]>> disks) {
            acknowledgements++;
            int position = result.result().getInt(result.result().position());
            if (position >= history.size()) {
                compare(leader);
            }
            String what =
                    "command " + number(text) + ", which " + leader.id() + " acknowledged as entry " + result.index();
            check(
                    position < history.size() && history.get(position).equals(new Command(result.index(), text)),
                    "an acknowledged command is at its index",
                    () -> what + ", is not there");
            check(
                    result.index() > acknowledgedBefore,
                    "later commands get higher indexes",
                    () -> what + ", was submitted after the acknowledgement of entry " + acknowledgedBefore);

            // Recovery keeps no entry behind a missing one, so a disk counts only if it also has all earlier commands.
            var needed = new BitSet();
            numbers.subList(0, position + 1).forEach(needed::set);
            List<String> holders = disks.entrySet().stream()
                    .filter(disk -> holdsAll(disk.getValue(), needed))
                    .map(Map.Entry::getKey)
                    .toList();
            check(
                    voters.stream()
                            .anyMatch(set ->
                                    2 * holders.stream().filter(set::contains).count() > set.size()),
                    "a majority has synced an acknowledged command",
                    () -> what + ", was durable only on " + holders + " of the voters "
                            + voters.stream().distinct().toList());
        }
    }

    /** Whether clients must pause until the next {@link #judge}. */
    boolean isBehind() {
        return checks.size() > MAX_WAITING_CHECKS;
    }

    Submission submitting(Running leader, int padding) {
        return new Submission(leader, padding);
    }

    /** Asks a member for a read barrier, and judges the answer if one comes. */
    void read(Running member) {
        long needed = lastAcknowledged.get();
        var _ = member.node()
                .reads()
                .readBarrier()
                .thenAccept(index -> checks.add(() -> check(
                        index >= needed,
                        "a read sees what was acknowledged",
                        () -> member.id() + " read at entry " + index + " after the acknowledgement of entry "
                                + needed)));
    }

    /** Call this before each change of the members. */
    void changingMembers(RaftGroupNode leader) {
        pastVoters.add(voters(leader));
    }

    void report(BrokenRule broken) {
        checks.add(() -> {
            throw broken;
        });
    }

    /** Throws {@link BrokenRule} if anything so far was wrong. */
    void judge() {
        for (int left = checks.size(); left > 0; left--) {
            checks.remove().run();
        }
        machines.running().forEach(this::compare);
        check(
                !applied.intersects(refused),
                "a refused command is not applied",
                () -> "applied " + refused.stream().filter(applied::get).boxed().toList());
    }

    /** Makes the next {@link #judge} compare the whole states, which a snapshot may have replaced. */
    void forgetComparisons() {
        compared.clear();
    }

    /** Returns the index of the last command that was acknowledged, or -1. */
    long lastAcknowledged() {
        return lastAcknowledged.get();
    }

    int acknowledgements() {
        return acknowledgements;
    }

    /** Checks that a member has applied the same commands as all members before it, and adds its further ones to the history. */
    private void compare(Running member) {
        List<Command> commands = member.state().commands();
        for (int i = compared.getOrDefault(member, 0); i < commands.size(); i++) {
            Command command = commands.get(i);
            if (i == history.size()) {
                check(!applied.get(number(command.text())), "a command is applied once", () -> describe(command));
                applied.set(number(command.text()));
                history.add(command);
                numbers.add(number(command.text()));
            }
            Command agreed = history.get(i);
            check(
                    command.equals(agreed),
                    "members apply the same commands",
                    () -> member.id() + " has " + describe(command) + " in place of " + describe(agreed));
        }
        compared.put(member, commands.size());
    }

    private boolean holdsAll(List<byte[]> files, BitSet commands) {
        var missing = (BitSet) commands.clone();
        files.forEach(file -> missing.andNot(commandsByFile.getUnchecked(file)));
        return missing.isEmpty();
    }

    private static BitSet commandsIn(byte[] file) {
        var commands = new BitSet();
        int length = MARK.length() + DIGITS;
        for (int i = 0; i < file.length; i += MARK.length()) {
            if (file[i] == '<') {
                int from = Math.max(0, i - MARK.length());
                Matcher found =
                        START.matcher(new String(file, from, Math.min(i + length, file.length) - from, US_ASCII));
                if (found.find()) {
                    commands.set(number(found.group()));
                }
            }
        }
        return commands;
    }

    private static int number(String text) {
        return Integer.parseInt(text, MARK.length(), MARK.length() + DIGITS, 10);
    }

    private static String describe(Command command) {
        return "command " + number(command.text()) + " as entry " + command.lsn();
    }

    static Set<String> voters(RaftGroupNode node) {
        return node.division().getRaftConf().getCurrentPeers().stream()
                .map(peer -> peer.getId().toString())
                .collect(Collectors.toSet());
    }
}
