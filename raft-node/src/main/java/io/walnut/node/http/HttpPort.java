package io.walnut.node.http;

import io.grpc.netty.shaded.io.netty.bootstrap.ServerBootstrap;
import io.grpc.netty.shaded.io.netty.buffer.Unpooled;
import io.grpc.netty.shaded.io.netty.channel.Channel;
import io.grpc.netty.shaded.io.netty.channel.ChannelFuture;
import io.grpc.netty.shaded.io.netty.channel.ChannelFutureListener;
import io.grpc.netty.shaded.io.netty.channel.ChannelHandlerContext;
import io.grpc.netty.shaded.io.netty.channel.ChannelInitializer;
import io.grpc.netty.shaded.io.netty.channel.ChannelOption;
import io.grpc.netty.shaded.io.netty.channel.SimpleChannelInboundHandler;
import io.grpc.netty.shaded.io.netty.channel.socket.ChannelInputShutdownEvent;
import io.grpc.netty.shaded.io.netty.handler.codec.http.DefaultFullHttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.FullHttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpDecoderConfig;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpHeaderNames;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpObject;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpRequest;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpResponseStatus;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpServerCodec;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpUtil;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpVersion;
import io.prometheus.metrics.exporter.common.PrometheusScrapeHandler;
import io.walnut.node.door.Door;
import io.walnut.node.door.PortThreads;
import io.walnut.node.door.Visitor;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Guard;
import io.walnut.node.security.RefusedException;
import io.walnut.node.security.Right;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/**
 * The HTTP port of a node, which serves health probes and metrics. A connection carries one request, which runs in a virtual thread,
 * and stays within the {@link Door}'s limits for strangers.
 */
public final class HttpPort implements AutoCloseable {
    private static final int MAX_HEADER_BYTES = 16 << 10;
    private static final Map<String, Predicate<Health>> PROBES =
            Map.of("/livez", Health::live, "/startupz", Health::started, "/readyz", Health::ready);

    private final Door door;
    private final Supplier<Health> health;
    private final PrometheusScrapeHandler metrics;
    private final PortThreads threads;
    private final Channel listener;

    /**
     * Opens the port.
     *
     * @param build the labels of {@code walnut_build_info}
     */
    public HttpPort(
            InetSocketAddress address,
            Guard guard,
            Supplier<Health> health,
            NodeMetrics metrics,
            Map<String, String> build)
            throws IOException {
        this.door = new Door(guard, "HTTP", "http/1.1", 0);
        this.health = health;
        this.metrics = Scrape.handler(metrics, build);
        this.threads = new PortThreads("http", 1);
        ChannelFuture bound = new ServerBootstrap()
                .group(threads.group())
                .channelFactory(PortThreads::newListener)
                .childOption(ChannelOption.ALLOW_HALF_CLOSURE, true)
                .childHandler(new ChannelInitializer<>() {
                    @Override
                    protected void initChannel(Channel channel) {
                        channel.pipeline()
                                .addLast(
                                        new HttpServerCodec(new HttpDecoderConfig().setMaxHeaderSize(MAX_HEADER_BYTES)),
                                        new Exchange(door.enter(channel)));
                    }
                })
                .bind(address)
                .awaitUninterruptibly();
        if (!bound.isSuccess()) {
            threads.close();
            throw new IOException(
                    "cannot open the HTTP port at " + address + ": "
                            + bound.cause().getMessage(),
                    bound.cause());
        }
        listener = bound.channel();
    }

    private final class Exchange extends SimpleChannelInboundHandler<HttpObject> {
        private final Visitor visitor;
        private boolean asked;

        Exchange(Visitor visitor) {
            this.visitor = visitor;
        }

        @Override
        protected void channelRead0(ChannelHandlerContext context, HttpObject part) {
            if (!asked && part instanceof HttpRequest request) {
                asked = true;
                Thread.startVirtualThread(() -> {
                    if (context.channel().isOpen()) {
                        FullHttpResponse response = answer(visitor, request);
                        HttpUtil.setKeepAlive(response, false);
                        HttpUtil.setContentLength(response, response.content().readableBytes());
                        var _ = context.writeAndFlush(response).addListener(ChannelFutureListener.CLOSE);
                    }
                });
            }
        }

        @Override
        public void userEventTriggered(ChannelHandlerContext context, Object event) {
            if (!asked && event instanceof ChannelInputShutdownEvent) {
                var _ = context.close();
            }
        }

        @Override
        public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
            var _ = context.close();
        }
    }

    private FullHttpResponse answer(Visitor visitor, HttpRequest request) {
        if (!request.decoderResult().isSuccess() || request.protocolVersion().majorVersion() != 1) {
            return text(
                    HttpResponseStatus.BAD_REQUEST,
                    "expected a request of HTTP/1.1 with at most " + MAX_HEADER_BYTES + " bytes of headers");
        }
        String path = request.uri().replaceFirst("^https?://[^/]*", "");
        try {
            Caller caller = visitor.identify(request.headers().get(HttpHeaderNames.AUTHORIZATION));
            for (var probe : PROBES.entrySet()) {
                if (path.startsWith(probe.getKey())) {
                    Health now = health.get();
                    String alarms = path.contains("?verbose")
                            ? now.alarms().stream()
                                    .map(line -> "\nalarm " + line)
                                    .collect(Collectors.joining())
                            : "";
                    return probe.getValue().test(now)
                            ? text(HttpResponseStatus.OK, "ok" + alarms)
                            : text(HttpResponseStatus.SERVICE_UNAVAILABLE, now.reason() + alarms);
                }
            }
            if (!path.startsWith("/metrics")) {
                return text(
                        HttpResponseStatus.NOT_FOUND,
                        "not found; available are /livez, /readyz, /startupz and /metrics");
            }
            caller.require(Right.METRICS, "");
            Scrape scrape =
                    new Scrape(request, new DefaultFullHttpResponse(HttpVersion.HTTP_1_1, HttpResponseStatus.OK));
            metrics.handleRequest(scrape);
            return scrape.response();
        } catch (RefusedException e) {
            FullHttpResponse refusal = text(
                    e.who().isPresent() ? HttpResponseStatus.FORBIDDEN : HttpResponseStatus.UNAUTHORIZED,
                    visitor.refused("an HTTP request", e));
            refusal.headers().set(HttpHeaderNames.WWW_AUTHENTICATE, "Bearer");
            return refusal;
        } catch (IOException | RuntimeException e) {
            return text(HttpResponseStatus.INTERNAL_SERVER_ERROR, "cannot answer: " + e);
        }
    }

    private static FullHttpResponse text(HttpResponseStatus status, String line) {
        FullHttpResponse response = new DefaultFullHttpResponse(
                HttpVersion.HTTP_1_1, status, Unpooled.copiedBuffer(line + "\n", StandardCharsets.UTF_8));
        response.headers().set(HttpHeaderNames.CONTENT_TYPE, "text/plain; charset=utf-8");
        return response;
    }

    /** Returns the port on which the server listens. */
    public int port() {
        return ((InetSocketAddress) listener.localAddress()).getPort();
    }

    @Override
    public void close() {
        boolean _ = listener.close().awaitUninterruptibly(1, TimeUnit.SECONDS);
        door.close();
        threads.close();
    }
}
