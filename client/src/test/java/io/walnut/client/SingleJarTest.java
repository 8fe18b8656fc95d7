package io.walnut.client;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.Server;
import io.grpc.netty.shaded.io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.StreamObserver;
import io.walnut.protocol.v1.DescribeLogRequest;
import io.walnut.protocol.v1.DescribeLogResponse;
import io.walnut.protocol.v1.LogServiceGrpc;
import java.io.File;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URL;
import java.net.URLClassLoader;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Enumeration;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** A service that is packed into one jar may have lost any of gRPC's files in META-INF/services. */
@Tag("full")
class SingleJarTest {
    /** Runs in the class loader that lacks those files. */
    public static final class Service implements UnaryOperator<String> {
        @Override
        public String apply(String endpoint) {
            try (Walnut walnut = Walnut.builder().endpoints(endpoint).build()) {
                return walnut.describe("orders").name();
            }
        }
    }

    private static final class Node extends LogServiceGrpc.LogServiceImplBase {
        @Override
        public void describeLog(DescribeLogRequest request, StreamObserver<DescribeLogResponse> client) {
            DescribeLogResponse.Builder answer = DescribeLogResponse.newBuilder();
            answer.getLogBuilder().setName(request.getName());
            client.onNext(answer.build());
            client.onCompleted();
        }
    }

    @Test
    @SuppressWarnings("unchecked")
    void theClientWorksWithoutTheServiceFilesOfGrpc() throws Exception {
        Server node = NettyServerBuilder.forAddress(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
                .addService(new Node())
                .build()
                .start();
        ClassLoader before = Thread.currentThread().getContextClassLoader();
        try {
            // The loader stays open, because gRPC's shared threads load classes when they end, a second after the
            // client.
            ClassLoader loader = withoutServiceFiles();
            Thread.currentThread().setContextClassLoader(loader);
            var service = (UnaryOperator<String>)
                    loader.loadClass(Service.class.getName()).getConstructor().newInstance();

            assertThat(service.apply("127.0.0.1:" + node.getPort())).isEqualTo("orders");
        } finally {
            Thread.currentThread().setContextClassLoader(before);
            node.shutdownNow();
        }
    }

    private static ClassLoader withoutServiceFiles() throws IOException {
        List<URL> path = new ArrayList<>();
        for (String entry : System.getProperty("java.class.path").split(File.pathSeparator, -1)) {
            path.add(Path.of(entry).toUri().toURL());
        }
        return new URLClassLoader(path.toArray(URL[]::new), ClassLoader.getPlatformClassLoader()) {
            @Override
            public Enumeration<URL> getResources(String name) throws IOException {
                return name.startsWith("META-INF/services/io.grpc.")
                        ? Collections.emptyEnumeration()
                        : super.getResources(name);
            }
        };
    }
}
