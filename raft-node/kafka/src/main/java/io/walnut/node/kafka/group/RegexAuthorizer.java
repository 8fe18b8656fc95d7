package io.walnut.node.kafka.group;

import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import org.apache.kafka.common.Endpoint;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclBindingFilter;
import org.apache.kafka.common.requests.RequestContext;
import org.apache.kafka.server.authorizer.AclCreateResult;
import org.apache.kafka.server.authorizer.AclDeleteResult;
import org.apache.kafka.server.authorizer.Action;
import org.apache.kafka.server.authorizer.AuthorizableRequestContext;
import org.apache.kafka.server.authorizer.AuthorizationResult;
import org.apache.kafka.server.authorizer.Authorizer;
import org.apache.kafka.server.authorizer.AuthorizerServerInfo;

/** Keeps the topics that a member may not see out of the matches of its regular expression. The coordinator asks nothing else. */
final class RegexAuthorizer implements Authorizer {
    /** The context of a heartbeat, which the coordinator passes back to the authorizer. */
    static final class MemberContext extends RequestContext {
        private final Predicate<String> maySee;

        MemberContext(RequestContext source, Predicate<String> maySee) {
            super(
                    source.header,
                    source.connectionId,
                    source.clientAddress,
                    source.principal,
                    source.listenerName,
                    source.securityProtocol,
                    source.clientInformation,
                    false);
            this.maySee = maySee;
        }
    }

    @Override
    public List<AuthorizationResult> authorize(AuthorizableRequestContext context, List<Action> actions) {
        return actions.stream()
                .map(action -> context instanceof MemberContext member
                                && member.maySee.test(action.resourcePattern().name())
                        ? AuthorizationResult.ALLOWED
                        : AuthorizationResult.DENIED)
                .toList();
    }

    @Override
    public Map<Endpoint, ? extends CompletionStage<Void>> start(AuthorizerServerInfo server) {
        return Map.of();
    }

    @Override
    public List<? extends CompletionStage<AclCreateResult>> createAcls(
            AuthorizableRequestContext context, List<AclBinding> acls) {
        throw new UnsupportedOperationException("permissions come from the access file");
    }

    @Override
    public List<? extends CompletionStage<AclDeleteResult>> deleteAcls(
            AuthorizableRequestContext context, List<AclBindingFilter> filters) {
        throw new UnsupportedOperationException("permissions come from the access file");
    }

    @Override
    public Iterable<AclBinding> acls(AclBindingFilter filter) {
        return List.of();
    }

    @Override
    public void configure(Map<String, ?> settings) {}

    @Override
    public void close() {}
}
