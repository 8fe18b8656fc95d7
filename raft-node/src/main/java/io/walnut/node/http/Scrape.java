package io.walnut.node.http;

import io.grpc.netty.shaded.io.netty.buffer.ByteBufOutputStream;
import io.grpc.netty.shaded.io.netty.handler.codec.http.FullHttpResponse;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpRequest;
import io.grpc.netty.shaded.io.netty.handler.codec.http.HttpResponseStatus;
import io.grpc.netty.shaded.io.netty.handler.codec.http.QueryStringDecoder;
import io.prometheus.metrics.exporter.common.PrometheusHttpExchange;
import io.prometheus.metrics.exporter.common.PrometheusHttpRequest;
import io.prometheus.metrics.exporter.common.PrometheusHttpResponse;
import io.prometheus.metrics.exporter.common.PrometheusScrapeHandler;
import io.walnut.node.metrics.Exposition;
import io.walnut.node.metrics.NodeMetrics;
import io.walnut.node.security.Caller;
import io.walnut.node.security.Permission;
import java.io.IOException;
import java.io.OutputStream;
import java.util.Collections;
import java.util.Enumeration;
import java.util.Map;

/** One request for the metrics. Prometheus's library chooses the format and the compression. */
record Scrape(HttpRequest request, FullHttpResponse response)
        implements PrometheusHttpExchange, PrometheusHttpRequest, PrometheusHttpResponse {
    static PrometheusScrapeHandler handler(NodeMetrics metrics, Map<String, String> build, Caller caller) {
        return new PrometheusScrapeHandler(Exposition.of(metrics, build, log -> caller.may(Permission.DESCRIBE, log)));
    }

    @Override
    public PrometheusHttpRequest getRequest() {
        return this;
    }

    @Override
    public PrometheusHttpResponse getResponse() {
        return this;
    }

    @Override
    public String getRequestPath() {
        return new QueryStringDecoder(request.uri()).path();
    }

    @Override
    public String getQueryString() {
        return new QueryStringDecoder(request.uri()).rawQuery();
    }

    @Override
    public Enumeration<String> getHeaders(String name) {
        return Collections.enumeration(request.headers().getAll(name));
    }

    @Override
    public String getMethod() {
        return "GET"; // the encoder leaves out the body of an answer to HEAD
    }

    @Override
    public void setHeader(String name, String value) {
        response.headers().set(name, value);
    }

    @Override
    public OutputStream sendHeadersAndGetBody(int status, int length) {
        return new ByteBufOutputStream(
                response.setStatus(HttpResponseStatus.valueOf(status)).content());
    }

    @Override
    public void handleException(IOException failure) throws IOException {
        throw failure;
    }

    @Override
    public void handleException(RuntimeException failure) {
        throw failure;
    }

    @Override
    public void close() {}
}
