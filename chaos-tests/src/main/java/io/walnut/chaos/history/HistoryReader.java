package io.walnut.chaos.history;

import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonParser;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.JsonToken;
import com.fasterxml.jackson.core.io.JsonEOFException;
import io.walnut.chaos.history.Operation.Action;
import io.walnut.chaos.history.Operation.Append;
import io.walnut.chaos.history.Operation.Describe;
import io.walnut.chaos.history.Operation.Mode;
import io.walnut.chaos.history.Operation.Read;
import io.walnut.chaos.history.Operation.Run;
import io.walnut.chaos.history.Operation.Status;
import io.walnut.chaos.history.Operation.Trim;
import java.io.BufferedInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** Reads a history that {@link HistoryWriter} has written, one operation at a time. Not thread-safe. */
public final class HistoryReader implements AutoCloseable {
    private static final long MOST_RECORDS = Integer.MAX_VALUE - 1;
    private static final long LARGEST_CLIENT = 1_000_000;

    private final Path file;
    private final JsonParser json;

    // Fields of the current line.
    private String op = "";
    private int process;
    private String log = "";
    private long invoked;
    private long returned;
    private String outcome = "";
    private String error = "";
    private String mode = "";
    private String node = "";
    private String action = "";
    private final Map<Fact, Long> facts = new EnumMap<>(Fact.class);
    private int client;
    private long sequence;
    private int count;
    private long offset;
    private long from;
    private long before;
    private long start;
    private long end;
    private long waited;
    private boolean ordered;
    private long started;
    private long term;
    private boolean leads;
    private long commit;
    private List<Run> records = List.of();

    /**
     * Opens a history.
     *
     * @throws HistoryFormatException if the file is not a history, or has another version
     */
    public HistoryReader(Path file) throws IOException {
        this.file = file;
        this.json = new JsonFactory().createParser(new BufferedInputStream(Files.newInputStream(file), 1 << 16));
        try {
            readFormat();
        } catch (IOException e) {
            json.close();
            throw e;
        }
    }

    private void readFormat() throws IOException {
        String format = "";
        int version = 0;
        if (token() == JsonToken.START_OBJECT) {
            for (String field = json.nextFieldName(); field != null; field = json.nextFieldName()) {
                token();
                switch (field) {
                    case "format" -> format = json.getText();
                    case "version" -> version = json.getIntValue();
                    default -> json.skipChildren();
                }
            }
        }
        if (!format.equals(HistoryWriter.FORMAT)) {
            throw new HistoryFormatException(file + " is not a history: expected a first line {\"format\":\""
                    + HistoryWriter.FORMAT + "\",\"version\":" + HistoryWriter.VERSION + "}");
        }
        if (version != HistoryWriter.VERSION) {
            throw new HistoryFormatException(
                    file + " is a history of version " + version + "; this program reads " + HistoryWriter.VERSION);
        }
    }

    /**
     * Returns the next operation, or null after the last one.
     *
     * @throws HistoryFormatException if the next line is not an operation
     */
    public @Nullable Operation next() throws IOException {
        JsonToken first = token();
        if (first == null) {
            return null;
        }
        try {
            if (first != JsonToken.START_OBJECT) {
                throw wrong("found " + json.getText() + ", expected an object");
            }
            clear();
            for (String field = json.nextFieldName(); field != null; field = json.nextFieldName()) {
                field(field);
            }
            return operation();
        } catch (JsonEOFException e) {
            throw new HistoryFormatException(line() + " is incomplete; remove it to judge the lines before it");
        } catch (JsonProcessingException e) {
            throw wrong(e.getOriginalMessage());
        } catch (IllegalArgumentException e) {
            throw wrong(String.valueOf(e.getMessage()));
        }
    }

    private @Nullable JsonToken token() throws IOException {
        try {
            return json.nextToken();
        } catch (JsonProcessingException e) {
            throw wrong(e.getOriginalMessage());
        }
    }

    private void clear() {
        op = log = outcome = error = mode = node = action = "";
        facts.clear();
        process = client = count = -1;
        invoked = returned = from = before = Long.MIN_VALUE;
        sequence = offset = start = end = started = term = commit = Operation.UNKNOWN;
        waited = 0;
        ordered = leads = false;
        records = List.of();
    }

    private void field(String name) throws IOException {
        json.nextToken();
        switch (name) {
            case "op" -> op = json.getText();
            case "process" -> process = json.getIntValue();
            case "log" -> log = json.getText();
            case "invoked" -> invoked = json.getLongValue();
            case "returned" -> returned = json.getLongValue();
            case "outcome" -> outcome = json.getText();
            case "error" -> error = json.getText();
            case "mode" -> mode = json.getText();
            case "node" -> node = json.getText();
            case "client" -> client = json.getIntValue();
            case "sequence" -> sequence = json.getLongValue();
            case "count" -> count = json.getIntValue();
            case "offset" -> offset = json.getLongValue();
            case "from" -> from = json.getLongValue();
            case "before" -> before = json.getLongValue();
            case "start" -> start = json.getLongValue();
            case "end" -> end = json.getLongValue();
            case "waited" -> waited = json.getLongValue();
            case "ordered" -> ordered = json.getBooleanValue();
            case "started" -> started = json.getLongValue();
            case "term" -> term = json.getLongValue();
            case "leads" -> leads = json.getBooleanValue();
            case "commit" -> commit = json.getLongValue();
            case "action" -> action = json.getText();
            case "facts" -> readFacts();
            case "records" -> records = records();
            default -> throw wrong("unknown field '" + name + "'");
        }
    }

    private void readFacts() throws IOException {
        if (json.currentToken() != JsonToken.START_OBJECT) {
            throw wrong("found " + json.getText() + ", expected 'facts' to be an object of numbers");
        }
        for (String name = json.nextFieldName(); name != null; name = json.nextFieldName()) {
            json.nextToken();
            Fact fact = oneOf(Fact.class, "fact", name);
            inRange("'" + name + "'", json.getLongValue(), 0, fact == Fact.RECORD ? Long.MAX_VALUE : MOST_RECORDS);
            facts.put(fact, json.getLongValue());
        }
    }

    private List<Run> records() throws IOException {
        if (json.currentToken() != JsonToken.START_ARRAY) {
            throw wrong("found " + json.getText()
                    + ", expected 'records' to be runs [[offset, client, sequence, count], ...]");
        }
        List<Run> runs = new ArrayList<>();
        while (json.nextToken() == JsonToken.START_ARRAY) {
            long at = json.nextLongValue(Operation.UNKNOWN);
            if (json.nextToken() == JsonToken.END_ARRAY) {
                runs.add(new Run(at, Ids.ALTERED, 1));
            } else {
                int by = json.getIntValue();
                long first = json.nextLongValue(Operation.UNKNOWN);
                runs.add(new Run(at, Ids.of(by, first), json.nextIntValue(0)));
                if (json.nextToken() != JsonToken.END_ARRAY) {
                    throw wrong("a run of records is [offset, client, sequence, count] or [offset]");
                }
            }
        }
        return runs;
    }

    private Operation operation() throws HistoryFormatException {
        if (invoked == Long.MIN_VALUE
                || returned == Long.MIN_VALUE
                || (log.isEmpty() && !op.equals("status") && !action.equals("wrong_clock"))) {
            throw wrong("an operation has 'log', 'invoked' and 'returned'");
        }
        for (Run run : records) {
            inRange("an offset of 'records'", run.offset(), 0, MOST_RECORDS - run.count());
            inRange("a count of 'records'", run.count(), 1, MOST_RECORDS);
            if (run.firstId() != Ids.ALTERED) {
                inRange("a client of 'records'", Ids.client(run.firstId()), 0, LARGEST_CLIENT);
                inRange("a sequence of 'records'", Ids.sequence(run.firstId()), 0, MOST_RECORDS - run.count());
            }
        }
        inRange("'offset'", offset, Operation.UNKNOWN, MOST_RECORDS - Math.max(count, 0));
        inRange("'start'", start, Operation.UNKNOWN, MOST_RECORDS);
        inRange("'end'", end, Operation.UNKNOWN, MOST_RECORDS);
        inRange("'from'", from, Long.MIN_VALUE, MOST_RECORDS);
        inRange("'before'", before, Long.MIN_VALUE, MOST_RECORDS);
        if (op.equals("append")) {
            if (facts.containsKey(Fact.PARTITION) && count != 1) {
                throw wrong("'count' is " + count + "; expected 1 in an append with the fact 'partition'");
            }
            inRange("'client'", client, 0, LARGEST_CLIENT);
            inRange("'sequence'", sequence, 0, MOST_RECORDS - Math.max(count, 0));
        }
        Call call = new Call(process, log, invoked, returned, oneOf(Outcome.class, "outcome", outcome), error, facts);
        return switch (op) {
            case "append" -> new Append(call, Ids.of(client, sequence), count, offset(call), ordered);
            case "read" ->
                new Read(
                        call,
                        oneOf(Mode.class, "mode", mode),
                        node,
                        required("from", from),
                        records,
                        start,
                        end,
                        waited);
            case "describe" -> new Describe(call, oneOf(Mode.class, "mode", mode), node, start, end);
            case "trim" -> new Trim(call, required("before", before), start);
            case "command" -> Operation.command(call, oneOf(Action.class, "action", action));
            case "status" -> status(call);
            default -> throw wrong("op is '" + op + "'; expected append, read, describe, command, trim or status");
        };
    }

    private Status status(Call call) throws HistoryFormatException {
        if (node.isEmpty() || (call.ok() && (started < 0 || term < 0 || commit < 0))) {
            throw wrong("a status has 'node' and, if it is ok, 'started', 'term' and 'commit', each 0 or more");
        }
        return new Status(call, node, started, term, leads, commit);
    }

    private void inRange(String name, long value, long least, long most) throws HistoryFormatException {
        if (value < least || value > most) {
            throw wrong(name + " is " + value + "; expected 0 to " + most);
        }
    }

    private long offset(Call call) throws HistoryFormatException {
        if (call.ok() != (offset >= 0)) {
            throw wrong("an append has an 'offset' if it is ok, and only then");
        }
        return offset;
    }

    private long required(String name, long value) throws HistoryFormatException {
        if (value < 0) {
            throw wrong("'" + name + "' is missing or negative");
        }
        return value;
    }

    private <E extends Enum<E>> E oneOf(Class<E> type, String name, String value) throws HistoryFormatException {
        for (E constant : type.getEnumConstants()) {
            if (constant.name().toLowerCase(Locale.ROOT).equals(value)) {
                return constant;
            }
        }
        throw wrong("'" + name + "' is '" + value + "'; expected one of " + List.of(type.getEnumConstants()));
    }

    private HistoryFormatException wrong(String what) {
        return new HistoryFormatException(line() + ": " + what);
    }

    private String line() {
        return file + ", line " + json.currentLocation().getLineNr();
    }

    @Override
    public void close() throws IOException {
        json.close();
    }
}
