package io.walnut.node.explain;

import io.walnut.client.ClusterStatus;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * What the members of a cluster said about themselves at about the same time. Each member is in one of the two maps.
 *
 * @param answers by node id
 * @param silent why a member did not answer, by node id
 */
public record ClusterView(Map<String, ClusterStatus> answers, Map<String, String> silent) {
    /** Asks all members of the cluster that {@code seen} describes. */
    public static ClusterView of(MemberSurvey survey, ClusterStatus seen) {
        survey.askMembersOf(seen);
        ClusterView view = new ClusterView(new TreeMap<>(), new TreeMap<>());
        for (ClusterStatus.Member member : seen.members()) {
            ClusterStatus answer = survey.answerOf(member);
            if (answer == null) {
                view.silent.put(member.id(), survey.failureOf(member));
            } else {
                view.answers.put(member.id(), answer);
            }
        }
        return view;
    }

    public List<String> ids() {
        return Stream.concat(answers.keySet().stream(), silent.keySet().stream())
                .sorted()
                .toList();
    }

    /** The members without learners and standbys, according to the leader if there is one. */
    public List<String> voters() {
        List<String> voters = new ArrayList<>(ids());
        members()
                .filter(member ->
                        member.role().equals("learner") || member.role().equals("standby"))
                .forEach(member -> voters.remove(member.id()));
        return voters;
    }

    /** The members as the leader describes them, or without a leader as each answer does. */
    private Stream<ClusterStatus.Member> members() {
        return leader().map(Stream::of)
                .orElseGet(answers.values()::stream)
                .flatMap(answer -> answer.members().stream());
    }

    public int majority() {
        return voters().size() / 2 + 1;
    }

    /** Returns the leader, unless a member knows a later term: a deposed leader may not have noticed yet. */
    public Optional<ClusterStatus> leader() {
        long term =
                answers.values().stream().mapToLong(ClusterStatus::term).max().orElse(0);
        return answers.values().stream()
                .filter(member -> member.role().equals("leader") && member.term() == term)
                .findFirst();
    }

    public long committed() {
        return answers.values().stream()
                .mapToLong(ClusterStatus::commitIndex)
                .max()
                .orElse(0);
    }

    /** Returns the members that answer with an empty log, although the cluster has one. */
    List<String> empty() {
        return answers.values().stream()
                .filter(member -> member.walDurableLsn() == 0 && committed() > 0)
                .map(ClusterStatus::nodeId)
                .toList();
    }

    /** Returns everything that is wrong with a member. */
    public List<String> problems(String id) {
        List<String> problems = diskProblems(id);
        ClusterStatus member = answers.get(id);
        if (member != null && !member.notReady().isEmpty()) {
            problems.add(id + " is not ready: " + member.notReady());
        }
        return problems;
    }

    /** Says why a member that runs well might not start again. */
    Optional<String> restartRisk(String id) {
        return members()
                .filter(member ->
                        member.id().equals(id) && member.alarms().contains("security") && answers.containsKey(id))
                .findAny()
                .map(
                        member -> id
                                + " has the alarm 'security'; see 'walnut alarm ls'. If its own certificate or access file is wrong, it will not start again; 'walnut config validate' on its machine tells");
    }

    List<String> diskProblems(String id) {
        List<String> problems = new ArrayList<>();
        ClusterStatus member = answers.get(id);
        if (member == null) {
            problems.add(id + " does not answer (" + silent.get(id) + ")");
            return problems;
        }
        if (member.storageFull()) {
            problems.add(id + " has a full disk; enlarge it, or trim or remove logs");
        }
        if (member.storageSlow()) {
            problems.add(id + " has a disk that hangs or is much slower than the others; check the device");
        }
        if (member.damagedPlaces() > 0) {
            problems.add(id + " has read damaged bytes from its log; see 'walnut cluster damage'");
        }
        return problems;
    }
}
