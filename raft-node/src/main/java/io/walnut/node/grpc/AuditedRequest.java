package io.walnut.node.grpc;

import com.google.protobuf.ByteString;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import com.google.protobuf.TextFormat;
import io.walnut.protocol.admin.v1.ImportStateRequest;
import io.walnut.protocol.v1.StoredBatch;
import java.util.List;

/** Writes a request for the audit log. Each field is cut on its own and unknown ones are left out, so padding hides nothing. */
final class AuditedRequest {
    private static final int MOST_CHARS = 255;
    private static final int MOST_VALUES = 32;

    private AuditedRequest() {}

    static String text(Message request) {
        return TextFormat.printer()
                .emittingSingleLine(true)
                .printToString((Message) cut(request))
                .strip();
    }

    private static Object cut(Object value) {
        return switch (value) {
            case Message message -> {
                Message.Builder known = message.newBuilderForType();
                message.getAllFields().forEach((field, each) -> {
                    if (!holdsUserData(field)) {
                        known.setField(field, cut(each));
                    }
                });
                yield known.build();
            }
            case List<?> values ->
                values.stream()
                        .distinct()
                        .limit(MOST_VALUES)
                        .map(AuditedRequest::cut)
                        .toList();
            // Escapes would make the text up to twelve times as long.
            case String text ->
                text.substring(0, Math.min(text.length(), MOST_CHARS)).replaceAll("[^ -~]", "?");
            case ByteString bytes -> bytes.substring(0, Math.min(bytes.size(), MOST_VALUES));
            default -> value;
        };
    }

    /** The state of a restored log has text that users supply, such as the errors of jobs. */
    private static boolean holdsUserData(FieldDescriptor field) {
        return field.getType() == FieldDescriptor.Type.MESSAGE
                ? field.getMessageType().equals(StoredBatch.getDescriptor())
                : field.equals(
                        ImportStateRequest.getDescriptor().findFieldByNumber(ImportStateRequest.STATE_FIELD_NUMBER));
    }
}
