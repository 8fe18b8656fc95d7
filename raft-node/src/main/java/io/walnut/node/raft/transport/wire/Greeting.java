package io.walnut.node.raft.transport.wire;

import java.net.ProtocolException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;

/**
 * The first frame of a connection: a text with the lines {@code walnut-peer}, oldest version, newest version, lane, sender and
 * receiver. Further lines are ignored, so that later versions can add some. The answer is {@code walnut-peer VERSION} with the
 * newest {@linkplain PeerVersions version} that both speak, or the reason for a refusal. No request is sent before the answer has arrived.
 */
record Greeting(Lane lane, String from, String to) {
    private static final String NAME = "walnut-peer";
    private static final Pattern ANSWER = Pattern.compile(NAME + " (\\d{1,9})");

    private static final Pattern TEXT = Pattern.compile(
            NAME + "\\n(\\d{1,9})\\n(\\d{1,9})\\n(DATA|BULK|SNAPSHOT|CONTROL)\\n(\\P{Cc}+)\\n(\\P{Cc}+)(\\n.*)?",
            Pattern.DOTALL);

    /** A greeting that was received, with the version that both members speak. */
    record Accepted(Greeting greeting, int version) {}

    static Frame answer(int version) {
        return Frame.ofText(0, NAME + " " + version);
    }

    /** Returns the version in the answer to a greeting, unless that is a refusal. */
    static int versionIn(String answer) throws ProtocolException {
        Matcher accepted = ANSWER.matcher(answer);
        if (!accepted.matches()) {
            throw new ProtocolException("refused: " + answer);
        }
        return Integer.parseInt(accepted.group(1));
    }

    Frame frame(PeerVersions versions) {
        return Frame.ofText(
                0, String.join("\n", NAME, "" + versions.oldest(), "" + versions.newest(), lane.name(), from, to));
    }

    /** Returns the greeting in a frame, if the member {@code self} can accept it. */
    static Accepted accept(Frame frame, String self, PeerVersions versions) throws ProtocolException {
        Matcher lines = TEXT.matcher(frame.body() instanceof StringValue text ? text.getValue() : "");
        if (!lines.matches()) {
            throw new ProtocolException("the first message is not the greeting of a Walnut node");
        }
        Greeting greeting = new Greeting(Lane.valueOf(lines.group(3)), lines.group(4), lines.group(5));
        if (!greeting.to.equals(self)) {
            throw new ProtocolException("node " + greeting.from + " expected node " + greeting.to
                    + " at the address of node " + self + "; correct cluster.peers");
        }
        return new Accepted(
                greeting,
                versions.agree(
                        self, greeting.from, Integer.parseInt(lines.group(1)), Integer.parseInt(lines.group(2))));
    }
}
