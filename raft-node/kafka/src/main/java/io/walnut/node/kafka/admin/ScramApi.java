package io.walnut.node.kafka.admin;

import com.google.common.collect.LinkedHashMultiset;
import com.google.common.collect.Multiset;
import io.walnut.node.kafka.wire.KafkaRequest;
import io.walnut.node.security.StoredPassword;
import io.walnut.node.service.AccessOperations;
import io.walnut.node.service.call.CallContext;
import io.walnut.node.service.call.ServiceException;
import io.walnut.node.service.call.ServiceOperation;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.apache.kafka.clients.admin.ScramMechanism;
import org.apache.kafka.common.errors.ResourceNotFoundException;
import org.apache.kafka.common.errors.UnacceptableCredentialException;
import org.apache.kafka.common.errors.UnsupportedSaslMechanismException;
import org.apache.kafka.common.message.AlterUserScramCredentialsRequestData;
import org.apache.kafka.common.message.AlterUserScramCredentialsResponseData;
import org.apache.kafka.common.message.DescribeUserScramCredentialsRequestData;
import org.apache.kafka.common.message.DescribeUserScramCredentialsResponseData;
import org.apache.kafka.common.protocol.Errors;
import org.apache.kafka.common.requests.AlterUserScramCredentialsRequest;
import org.apache.kafka.common.requests.AlterUserScramCredentialsResponse;
import org.apache.kafka.common.requests.ApiError;
import org.apache.kafka.common.requests.DescribeUserScramCredentialsRequest;
import org.apache.kafka.common.requests.DescribeUserScramCredentialsResponse;

/** Lists SCRAM credentials at any node, and changes them at the leader. Thread-safe. */
final class ScramApi {

    private static final int USER_BYTES = 300;

    private final AccessOperations access;

    ScramApi(AccessOperations access) {
        this.access = access;
    }

    DescribeUserScramCredentialsResponse describe(KafkaRequest<DescribeUserScramCredentialsRequest> request)
            throws ServiceException {
        AdminRequests.authorizeOnCluster(request.call(), ServiceOperation.INSPECT);
        Map<String, List<StoredPassword>> known = AdminRequests.retried(() -> access.passwords(request.call())).stream()
                .collect(Collectors.groupingBy(password -> password.user, TreeMap::new, Collectors.toList()));
        List<DescribeUserScramCredentialsRequestData.UserName> asked =
                request.body().data().users();
        Multiset<String> users = LinkedHashMultiset.create(
                asked == null || asked.isEmpty()
                        ? known.keySet()
                        : asked.stream().map(user -> user.name()).toList());
        AdminRequests.reserve(request, (long) users.size() * USER_BYTES);
        var response = new DescribeUserScramCredentialsResponseData().setErrorMessage(null);
        for (String user : users.elementSet()) {
            Errors error = users.count(user) > 1
                    ? Errors.DUPLICATE_RESOURCE
                    : known.containsKey(user) ? Errors.NONE : Errors.RESOURCE_NOT_FOUND;
            var result = new DescribeUserScramCredentialsResponseData.DescribeUserScramCredentialsResult()
                    .setUser(user)
                    .setErrorCode(error.code())
                    .setErrorMessage(error == Errors.NONE ? null : error.message());
            for (StoredPassword password :
                    error == Errors.NONE ? known.getOrDefault(user, List.of()) : List.<StoredPassword>of()) {
                result.credentialInfos()
                        .add(new DescribeUserScramCredentialsResponseData.CredentialInfo()
                                .setMechanism(ScramMechanism.fromMechanismName(password.mechanism.toString())
                                        .type())
                                .setIterations(password.iterations));
            }
            response.results().add(result);
        }
        return new DescribeUserScramCredentialsResponse(response);
    }

    /** As in Kafka, a request may change only one credential of each user. */
    AlterUserScramCredentialsResponse alter(CallContext call, AlterUserScramCredentialsRequest request)
            throws ServiceException {
        AdminRequests.authorizeOnCluster(call, ServiceOperation.CHANGE_ACCESS);
        AdminRequests.checkCount(request.data().deletions());
        AdminRequests.checkCount(request.data().upsertions());
        Map<String, ApiError> errors = new LinkedHashMap<>();
        List<AccessOperations.PasswordName> removed = new ArrayList<>();
        List<StoredPassword> set = new ArrayList<>();
        for (var deletion : request.data().deletions()) {
            errors.merge(
                    deletion.name(),
                    AdminRequests.attempt(() -> removed.add(existing(call, deletion))),
                    ScramApi::duplicate);
        }
        for (var upsertion : request.data().upsertions()) {
            errors.merge(upsertion.name(), AdminRequests.attempt(() -> set.add(parse(upsertion))), ScramApi::duplicate);
        }
        removed.removeIf(name -> errors.getOrDefault(name.user(), ApiError.NONE).isFailure());
        set.removeIf(
                password -> errors.getOrDefault(password.user, ApiError.NONE).isFailure());
        ApiError ofValid = AdminRequests.attempt(() -> access.changePasswords(call, set, removed));
        errors.replaceAll((_, error) -> error.isFailure() ? error : ofValid);
        var response = new AlterUserScramCredentialsResponseData();
        errors.forEach((user, error) -> response.results()
                .add(new AlterUserScramCredentialsResponseData.AlterUserScramCredentialsResult()
                        .setUser(user)
                        .setErrorCode(error.error().code())
                        .setErrorMessage(error.message())));
        return new AlterUserScramCredentialsResponse(response);
    }

    private static ApiError duplicate(ApiError first, ApiError second) {
        return first.isFailure()
                ? first
                : new ApiError(
                        Errors.DUPLICATE_RESOURCE,
                        "the request changes this user twice; send one request for each mechanism");
    }

    private static AccessOperations.PasswordName existing(
            CallContext call, AlterUserScramCredentialsRequestData.ScramCredentialDeletion asked) {
        StoredPassword.Mechanism mechanism = mechanism(asked.name(), asked.mechanism());
        if (call.caller().access().passwordsOf(asked.name()).stream().noneMatch(each -> each.mechanism == mechanism)) {
            throw new ResourceNotFoundException("this user has no password for " + mechanism);
        }
        return new AccessOperations.PasswordName(asked.name(), mechanism);
    }

    private static StoredPassword parse(AlterUserScramCredentialsRequestData.ScramCredentialUpsertion asked) {
        StoredPassword.Mechanism mechanism = mechanism(asked.name(), asked.mechanism());
        try {
            return StoredPassword.ofSalted(
                    asked.name(), mechanism, asked.iterations(), asked.salt(), asked.saltedPassword());
        } catch (IllegalArgumentException e) {
            throw new UnacceptableCredentialException(e.getMessage(), e);
        }
    }

    private static StoredPassword.Mechanism mechanism(String user, byte type) {
        if (user.isEmpty()) {
            throw new UnacceptableCredentialException("the name of the user is empty");
        }
        return StoredPassword.Mechanism.named(ScramMechanism.fromType(type).mechanismName())
                .orElseThrow(() -> new UnsupportedSaslMechanismException(
                        "found the mechanism " + type + ", expected SCRAM-SHA-256 or SCRAM-SHA-512"));
    }
}
