package io.walnut.testcontainers;

import com.github.dockerjava.api.command.InspectContainerResponse;
import java.util.ArrayList;
import java.util.List;
import org.testcontainers.containers.GenericContainer;
import org.testcontainers.containers.wait.strategy.Wait;
import org.testcontainers.images.builder.Transferable;
import org.testcontainers.utility.DockerImageName;

/**
 * A cluster of one node in a container, without TLS. {@link #start} returns when it accepts appends.
 *
 * <pre>{@code
 * try (WalnutContainer node = new WalnutContainer("walnut:local")) {
 *     node.start();
 *     try (Walnut walnut = Walnut.connect(node.getEndpoints())) {
 *         walnut.createLog("orders");
 *     }
 * }
 * }</pre>
 */
public final class WalnutContainer extends GenericContainer<WalnutContainer> {
    private static final int CLIENT_PORT = 7420;
    private static final int HTTP_PORT = 7422;
    private static final int KAFKA_PORT = 7423;
    private static final String CONFIG = "/tmp/walnut.yaml";

    private final List<String> arguments = new ArrayList<>(List.of("server", "--config", CONFIG));
    private boolean kafka;

    /** Creates a container from the Walnut image of that name. */
    public WalnutContainer(String image) {
        this(DockerImageName.parse(image));
    }

    /** Creates a container from a Walnut image. */
    public WalnutContainer(DockerImageName image) {
        super(image);
        withExposedPorts(CLIENT_PORT, HTTP_PORT);
        // A variable, because an image from before TLS would refuse the key in its file.
        withEnv("WALNUT_TLS_ALLOW_PLAINTEXT", "true");
        waitingFor(Wait.forHttp("/readyz").forPort(HTTP_PORT));
        // The node advertises its mapped port to clients, and Docker chooses that port only when the container starts.
        withCreateContainerCmdModifier(command -> command.withEntrypoint(
                "sh", "-c", "until [ -s " + CONFIG + " ]; do sleep 0.05; done; exec walnut \"$@\"", "walnut"));
    }

    /** Sets a configuration key of the node, such as {@code limits.record-size}. Call it before {@link #start}. */
    public WalnutContainer withSetting(String key, String value) {
        arguments.addAll(List.of("--set", key + "=" + value));
        return this;
    }

    /** Turns on the port for Kafka clients. Call it before {@link #start}. */
    public WalnutContainer withKafka() {
        kafka = true;
        addExposedPort(KAFKA_PORT);
        return this;
    }

    /** Returns {@code bootstrap.servers} for Kafka clients. The container must be running {@linkplain #withKafka with that port}. */
    public String getBootstrapServers() {
        if (!kafka) {
            throw new IllegalStateException("the Kafka port is off; call withKafka() before start()");
        }
        return getHost() + ":" + getMappedPort(KAFKA_PORT);
    }

    /** Returns the {@code host:port} for clients. The container must be running. */
    public String getEndpoints() {
        return getHost() + ":" + getMappedPort(CLIENT_PORT);
    }

    /** Returns the URL below which the node serves {@code /metrics} and {@code /readyz}. */
    public String getHttpUrl() {
        return "http://" + getHost() + ":" + getMappedPort(HTTP_PORT);
    }

    @Override
    protected void configure() {
        setCommand(arguments.toArray(String[]::new));
    }

    @Override
    protected void containerIsStarting(InspectContainerResponse container) {
        String config = """
                node: {id: n1}
                client: {port: %s}
                cluster:
                  id: testcontainers
                  peers: [{id: n1, peer-address: "127.0.0.1:7421", client-address: "%s"}]
                """.formatted(CLIENT_PORT, getEndpoints());
        if (kafka) {
            config += "kafka: {port: " + KAFKA_PORT + ", address: \"" + getBootstrapServers() + "\"}\n";
        }
        copyFileToContainer(Transferable.of(config), CONFIG);
    }
}
