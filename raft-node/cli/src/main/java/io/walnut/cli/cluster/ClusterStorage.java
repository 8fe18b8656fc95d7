package io.walnut.cli.cluster;

import io.walnut.client.Admin;
import io.walnut.client.Walnut;
import io.walnut.client.WalnutException;
import io.walnut.protocol.admin.v1.AcceptLossRequest;
import io.walnut.protocol.admin.v1.DamagedPlace;
import io.walnut.protocol.admin.v1.StorageReport;
import io.walnut.protocol.admin.v1.StorageRequest;
import io.walnut.protocol.admin.v1.StorageServiceGrpc;
import io.walnut.protocol.v1.ErrorCode;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Predicate;

/** Has all members work on their files at the same time, and waits for them. */
public final class ClusterStorage {
    private static final StorageRequest REQUEST = StorageRequest.getDefaultInstance();
    private static final StorageRequest WITH_ARCHIVE =
            StorageRequest.newBuilder().setArchive(true).build();
    private static final Duration APPLY_TIMEOUT = Duration.ofSeconds(5);
    private static final long LONGEST_PAUSE_MS = 1_000;

    private final Admin admin;
    private final Map<String, String> addresses;
    private final Duration waitLimit;

    /**
     * Finds the members.
     *
     * @param endpoints addresses that are preferred to those that the members advertise
     * @param waitLimit how long to wait for their work
     */
    public ClusterStorage(Walnut walnut, String endpoints, Duration waitLimit) {
        this.admin = walnut.admin();
        this.addresses = MemberAddresses.of(walnut, endpoints);
        this.waitLimit = waitLimit;
    }

    /** Returns the reports by member id. That of a member that does not answer has only a failure. */
    public Map<String, StorageReport> reports() {
        return each((id, address) -> report(address).toBuilder().clearFailure().build());
    }

    /** Like {@link #reports}, with the folders of the archive. */
    Map<String, StorageReport> folders() {
        return each((id, address) ->
                admin.callAt(address, StorageServiceGrpc.getGetStorageMethod(), WITH_ARCHIVE).toBuilder()
                        .clearFailure()
                        .build());
    }

    /** Returns reports with the totals of this work alone, as the following methods do. */
    public Map<String, StorageReport> scrub() throws InterruptedException {
        return await(each((id, address) -> admin.callAt(address, StorageServiceGrpc.getScrubMethod(), REQUEST)));
    }

    Map<String, StorageReport> scrubWithArchive() throws InterruptedException {
        return await(
                each((id, address) -> admin.callAt(address, StorageServiceGrpc.getScrubMethod(), WITH_ARCHIVE)),
                report -> report.getBusy() || report.getScrubbingArchive());
    }

    Map<String, StorageReport> claimArchive() throws InterruptedException {
        return await(each((id, address) -> admin.callAt(address, StorageServiceGrpc.getClaimArchiveMethod(), REQUEST)));
    }

    /** Returns the reports after every member has verified the packs that any member has reported. */
    Map<String, StorageReport> verifyReportedPacks() throws InterruptedException {
        Map<String, StorageReport> reports = reports();
        AcceptLossRequest request =
                AcceptLossRequest.newBuilder().addAllPlaces(archived(reports)).build();
        return request.getPlacesCount() == 0
                ? reports
                : await(each(
                        (id, address) -> admin.callAt(address, StorageServiceGrpc.getVerifyPacksMethod(), request)));
    }

    private static List<DamagedPlace> archived(Map<String, StorageReport> reports) {
        return reports.values().stream()
                .flatMap(report -> report.getPlacesList().stream())
                .filter(place -> !place.getPack().isEmpty())
                .distinct()
                .toList();
    }

    public Map<String, StorageReport> clean() throws InterruptedException {
        return await(each((id, address) -> admin.callAt(address, StorageServiceGrpc.getCleanMethod(), REQUEST)));
    }

    public Map<String, StorageReport> acceptLoss(List<DamagedPlace> places) throws InterruptedException {
        AcceptLossRequest request =
                AcceptLossRequest.newBuilder().addAllPlaces(places).build();
        Map<String, StorageReport> after =
                await(each((id, address) -> admin.callAt(address, StorageServiceGrpc.getAcceptLossMethod(), request)));
        // The followers report a pack until they have applied the leader's command.
        long deadlineNanos = System.nanoTime() + APPLY_TIMEOUT.toNanos();
        while (!Collections.disjoint(archived(after), places)
                && after.values().stream()
                        .allMatch(report -> report.getFailure().isEmpty())
                && System.nanoTime() - deadlineNanos < 0) {
            Thread.sleep(LONGEST_PAUSE_MS / 10);
            after = reports();
        }
        return after;
    }

    private Map<String, StorageReport> await(Map<String, StorageReport> before) throws InterruptedException {
        return await(before, StorageReport::getBusy);
    }

    private Map<String, StorageReport> await(Map<String, StorageReport> before, Predicate<StorageReport> busy)
            throws InterruptedException {
        long begin = System.nanoTime();
        Map<String, StorageReport> reports = new TreeMap<>(before);
        for (long pause = 10;
                reports.values().stream().anyMatch(busy);
                pause = Math.min(pause * 3 / 2, LONGEST_PAUSE_MS)) {
            Thread.sleep(pause);
            boolean late = Duration.ofNanos(System.nanoTime() - begin).compareTo(waitLimit) > 0;
            reports.putAll(each((id, address) -> {
                StorageReport last = Objects.requireNonNull(reports.get(id));
                if (!busy.test(last)) {
                    return last;
                }
                StorageReport now = since(Objects.requireNonNull(before.get(id)), report(address));
                return late && busy.test(now) ? failed("the node is still at work; use a longer --wait") : now;
            }));
        }
        return reports;
    }

    private static StorageReport since(StorageReport before, StorageReport now) {
        return now.getRunId() != before.getRunId()
                ? failed("the node has restarted; run the command again")
                : now.toBuilder()
                        .setScrubbedBytes(now.getScrubbedBytes() - before.getScrubbedBytes())
                        .setRepairedEntries(now.getRepairedEntries() - before.getRepairedEntries())
                        .setFreedBytes(now.getFreedBytes() - before.getFreedBytes())
                        .build();
    }

    private StorageReport report(String address) {
        return admin.callAt(address, StorageServiceGrpc.getGetStorageMethod(), REQUEST);
    }

    private Map<String, StorageReport> each(BiFunction<String, String, StorageReport> call) {
        Map<String, StorageReport> reports = new TreeMap<>();
        addresses.forEach((id, address) -> {
            try {
                reports.put(id, call.apply(id, address));
            } catch (WalnutException e) {
                if (e.code() == ErrorCode.ERROR_CODE_PERMISSION_DENIED) {
                    throw e;
                }
                reports.put(id, failed(String.valueOf(e.getMessage())));
            }
        });
        return reports;
    }

    private static StorageReport failed(String why) {
        return StorageReport.newBuilder().setFailure(why).build();
    }
}
