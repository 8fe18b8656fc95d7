package io.walnut.wal.logs.image;

import static io.walnut.wal.logs.Varint.putVarint;

import io.walnut.wal.logs.ImageInput;
import io.walnut.wal.logs.LogPolicy.Setting;
import io.walnut.wal.logs.MalformedException;
import io.walnut.wal.logs.QueueSettings;
import io.walnut.wal.logs.TopicState;
import io.walnut.wal.logs.command.LogSeries;
import java.io.DataOutputStream;
import java.io.IOException;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The {@link TopicState} that partition 0 has in an {@link Image}.
 *
 * <pre>
 *  declared u8 | sizes v | size v ... | settings v | (number u8 | value v) ... | writer epoch v
 *  | cursors v | name u16 + UTF-8 ... | queues v | (name u16 + UTF-8 | settings as in {@link ImageQueues}) ...
 * </pre>
 */
final class ImageTopic {
    private ImageTopic() {}

    static void write(DataOutputStream out, TopicState topic) throws IOException {
        out.writeBoolean(topic.declared());
        putVarint(out, topic.sizes().size());
        for (int size : topic.sizes()) {
            putVarint(out, size);
        }
        putVarint(out, topic.settings().size());
        for (var setting : new TreeMap<>(topic.settings()).entrySet()) {
            out.writeByte(setting.getKey().number);
            putVarint(out, setting.getValue());
        }
        putVarint(out, topic.writerEpoch());
        putVarint(out, topic.cursors().size());
        for (String cursor : new TreeSet<>(topic.cursors())) {
            Image.putText(out, cursor);
        }
        putVarint(out, topic.queues().size());
        for (var queue : new TreeMap<>(topic.queues()).entrySet()) {
            Image.putText(out, queue.getKey());
            ImageQueues.writeSettings(out, queue.getValue());
        }
    }

    static TopicState read(ImageInput in, long logId) throws IOException, MalformedException {
        boolean declared = in.u8() != 0;
        List<Integer> sizes = new ArrayList<>();
        for (long left = within(in, logId, TopicState.MAX_SIZES); left > 0; left--) {
            sizes.add(within(in, logId, LogSeries.MAX_LOGS));
        }
        Map<Setting, Long> settings = new EnumMap<>(Setting.class);
        for (long left = in.varint(); left != 0; left--) {
            settings.put(Setting.of(in.u8()), in.varint());
        }
        long writerEpoch = in.varint();
        Set<String> cursors = new HashSet<>();
        for (long left = in.varint(); left != 0; left--) {
            cursors.add(ImageQueues.text(in));
        }
        Map<String, QueueSettings> queues = new HashMap<>();
        for (long left = in.varint(); left != 0; left--) {
            queues.put(ImageQueues.text(in), ImageQueues.readSettings(in, logId));
        }
        return new TopicState(declared, sizes, settings, writerEpoch, cursors, queues);
    }

    private static int within(ImageInput in, long logId, int most) throws IOException, MalformedException {
        long value = in.varint();
        if (value < 1 || value > most) {
            throw new MalformedException(
                    "image: the topic of log " + logId + " has the size " + value + ", expected 1 to " + most);
        }
        return (int) value;
    }
}
