package io.walnut.node.raft.transport.wire;

import java.net.ProtocolException;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.apache.ratis.thirdparty.com.google.protobuf.StringValue;

/**
 * The first frame of a connection: a text with the lines {@code walnut-peer}, oldest version, newest version, lane, sender and
 * receiver. Further lines are ignored, so that later versions can add some. The answer is {@code walnut-peer VERSION} with the
 * newest version that both speak, or the reason for a refusal. No request is sent before the answer has arrived.
 */
record Greeting(Lane lane, String from, String to) {
    static final int VERSION = 1;
    private static final String NAME = "walnut-peer";
    static final String ACCEPTED = NAME + " " + VERSION;

    private static final Pattern TEXT = Pattern.compile(
            NAME + "\\n(\\d{1,9})\\n(\\d{1,9})\\n(DATA|BULK|SNAPSHOT|CONTROL)\\n(\\P{Cc}+)\\n(\\P{Cc}+)(\\n.*)?",
            Pattern.DOTALL);

    Frame frame() {
        return Frame.ofText(0, String.join("\n", NAME, "" + VERSION, "" + VERSION, lane.name(), from, to));
    }

    /** Returns the greeting in a frame, if the member {@code self} can accept it. */
    static Greeting accept(Frame frame, String self) throws ProtocolException {
        Matcher lines = TEXT.matcher(frame.body() instanceof StringValue text ? text.getValue() : "");
        if (!lines.matches()) {
            throw new ProtocolException("the first message is not the greeting of a Walnut node");
        }
        Greeting greeting = new Greeting(Lane.valueOf(lines.group(3)), lines.group(4), lines.group(5));
        if (Integer.parseInt(lines.group(1)) > VERSION || Integer.parseInt(lines.group(2)) < VERSION) {
            throw new ProtocolException("node " + greeting.from + " speaks versions " + lines.group(1) + " to "
                    + lines.group(2) + " of the peer protocol, and node " + self + " version " + VERSION
                    + "; upgrade the older node");
        }
        if (!greeting.to.equals(self)) {
            throw new ProtocolException("node " + greeting.from + " expected node " + greeting.to
                    + " at the address of node " + self + "; correct cluster.peers");
        }
        return greeting;
    }
}
