package io.walnut.node.rest;

import static io.walnut.node.rest.wire.ProblemException.invalid;
import static io.walnut.node.web.RequestText.quoted;

import io.walnut.node.config.NodeConfig;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.rest.wire.ProblemException;
import io.walnut.node.rest.wire.RestExchange;
import io.walnut.node.rest.wire.RestPort;
import io.walnut.node.rest.wire.RestResponse;
import io.walnut.node.security.AccessRefusedException;
import io.walnut.node.security.Caller;
import io.walnut.node.service.CallContext;
import io.walnut.node.service.NodeService;
import io.walnut.node.service.ServiceException;
import io.walnut.node.service.cluster.ClusterOperations;
import io.walnut.node.service.cluster.ForwardedCalls;
import io.walnut.node.task.Environment;
import io.walnut.node.web.Origins;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.OptionalLong;
import java.util.stream.Collectors;

/** Takes a request through the checks that all routes share, and passes it to its endpoint. Thread-safe. */
public final class RestApi implements RestPort.Handler {
    /** URLs end up in the logs of proxies, so a token in one must soon be worthless. */
    private static final Duration MAX_URL_TOKEN_LIFETIME = Duration.ofMinutes(15);

    private final boolean usesTls;
    private final BrowserPolicy browsers;
    private final LogEndpoints logs;
    private final ReadEndpoints reads;
    private final ChangeForwarder changes;

    /** From now on, the node answers the changes that its followers forward, even if it has no REST port itself. */
    public RestApi(
            NodeConfig config,
            NodeService service,
            ClusterOperations cluster,
            ForwardedCalls forwarded,
            NodeMetrics metrics) {
        this.usesTls = config.security().tls().isPresent();
        this.browsers = new BrowserPolicy(config.rest().origins(), Origins.of(config, cluster));
        this.logs = new LogEndpoints(service, config.limits().batchBytes());
        this.reads = new ReadEndpoints(service);
        this.changes = new ChangeForwarder(config.nodeId(), forwarded, logs, metrics);
        forwarded.serve(ForwardedCalls.Protocol.REST, changes::answerFollower);
    }

    @Override
    public void answer(RestExchange exchange) throws IOException {
        try {
            browsers.check(exchange);
            RequestTarget target = RequestTarget.parse(exchange.target());
            List<RestRoute> routes = RestRoute.at(target.path());
            for (RestRoute route : routes) {
                if (route.method.equals(exchange.method())) {
                    run(exchange, RestRequest.of(route, target, exchange));
                    return;
                }
            }
            exchange.respond(otherMethod(exchange, routes));
        } catch (ProblemException e) {
            exchange.respond(e.response());
        } catch (RuntimeException e) {
            ProblemException problem = ProblemException.of(e);
            if (exchange.isStreaming()) {
                throw new IOException("the response may end within a record", e);
            }
            exchange.respond(problem.response());
        }
    }

    private static RestResponse otherMethod(RestExchange exchange, List<RestRoute> routes) {
        String methods = routes.stream().map(route -> route.method).collect(Collectors.joining(", "));
        if (exchange.method().equals("OPTIONS")) {
            return BrowserPolicy.preflight(exchange, methods);
        }
        return new ProblemException(
                        ProblemException.Kind.METHOD_NOT_ALLOWED,
                        "found the method " + quoted(exchange.method()) + ", expected one of " + methods)
                .response()
                .with("allow", methods);
    }

    private void run(RestExchange exchange, RestRequest request) throws IOException {
        RestRoute route = request.route();
        try {
            CallContext call = authenticate(exchange, request);
            call.authorize(route.operation, request.log()); // before the body takes any memory
            byte[] body = readBody(exchange, route);
            if (route.isChange()) {
                exchange.respond(changes.run(call, exchange.address(), request, body, new LeaderWait(exchange)));
            } else {
                read(call, request, exchange);
            }
        } catch (ServiceException | ProblemException e) {
            if (route == RestRoute.TAIL) {
                EventFraming.fail(exchange, ProblemException.of(e));
            } else {
                exchange.respond(ProblemException.of(e).response());
            }
        }
    }

    private CallContext authenticate(RestExchange exchange, RestRequest request) throws ServiceException {
        String name = request.route().toString();
        boolean inUrl = usesTls && request.has("access_token");
        try {
            Caller caller = exchange.authenticate(
                    inUrl ? "Bearer " + request.text("access_token") : exchange.header("authorization"));
            if (inUrl
                    && caller.tokenLifetime()
                            .filter(left -> left.compareTo(MAX_URL_TOKEN_LIFETIME) <= 0)
                            .isEmpty()) {
                throw new AccessRefusedException(
                        "a token in the URL must be a JWT that expires within " + MAX_URL_TOKEN_LIFETIME.toMinutes()
                                + " minutes; send other tokens in the Authorization header");
            }
            return new CallContext(name, caller, exchange, OptionalLong.empty(), Environment.system());
        } catch (AccessRefusedException e) {
            throw ServiceException.accessRefused(e, exchange.refused(name, e));
        }
    }

    private static byte[] readBody(RestExchange exchange, RestRoute route) throws IOException, ProblemException {
        String encoding = exchange.header("content-encoding");
        if (encoding != null && !encoding.equalsIgnoreCase("identity")) {
            throw new ProblemException(
                    ProblemException.Kind.UNSUPPORTED_MEDIA_TYPE,
                    "the body has the Content-Encoding " + quoted(encoding)
                            + "; send it uncompressed, and without that header");
        }
        byte[] body = exchange.readBody();
        if (body.length > 0 && !route.takesBody()) {
            throw invalid(route + " takes no body; put its parameters into the query of the URL");
        }
        return body;
    }

    private void read(CallContext call, RestRequest request, RestExchange exchange)
            throws IOException, ServiceException, ProblemException {
        for (var wait = new LeaderWait(exchange); ; ) {
            try {
                switch (request.route()) {
                    case TAIL -> reads.tail(call, request, exchange);
                    case READ -> reads.read(call, request, exchange);
                    default -> query(call, request, exchange);
                }
                return;
            } catch (ServiceException e) {
                boolean passing =
                        e.code() == ServiceException.Code.NOT_LEADER || e.code() == ServiceException.Code.UNAVAILABLE;
                if (!passing || exchange.isStreaming() || !wait.pause()) {
                    throw e;
                }
            }
        }
    }

    private void query(CallContext call, RestRequest request, RestExchange exchange)
            throws IOException, ServiceException, ProblemException {
        for (int missing = tryQuery(call, request, exchange);
                missing > 0;
                missing = tryQuery(call, request, exchange)) {
            exchange.responseMemory().reserve(missing);
        }
    }

    /** Sends the response and returns 0. If the port has no memory for the response, drops it and returns how many bytes it needs. */
    private int tryQuery(CallContext call, RestRequest request, RestExchange exchange)
            throws IOException, ServiceException, ProblemException {
        RestResponse response = logs.run(call, request, new byte[0]);
        int bytes = 2 * response.body().length();
        if (!exchange.responseMemory().tryUse(bytes)) {
            return bytes;
        }
        exchange.respond(response);
        return 0;
    }
}
