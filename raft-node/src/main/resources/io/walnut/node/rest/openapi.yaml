openapi: 3.0.3
info:
  title: Walnut records over HTTP
  version: "1"
  description: >-
    Any node accepts every request, and forwards changes to the leader. Unknown parameters are errors. Later versions may add fields
    to responses. The name of a topic works wherever that of a log does. With TLS, a caller needs a client certificate or an access token.
servers:
  - url: http://127.0.0.1:7425
security:
  - {}
  - token: []
  - password: []

paths:
  /v1/logs:
    get:
      operationId: listLogs
      summary: List the logs that the caller may see, by name
      parameters:
        - {name: prefix, in: query, schema: {type: string}}
        - {name: after, in: query, schema: {type: string}, description: The `next_after` of the previous page.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1000}}
        - {name: topics, in: query, schema: {type: boolean}, description: "List each topic once, in place of its partitions."}
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: A page of logs.
          content: {application/json: {schema: {$ref: "#/components/schemas/LogList"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/logs/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    get:
      operationId: describeLog
      summary: Describe a log or topic
      parameters:
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: The log, with its size, settings and consumers.
          content: {application/json: {schema: {$ref: "#/components/schemas/Log"}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: createLog
      summary: Create a log, or with `partitions` a topic, unless it exists
      description: Fails with `log_exists` if the log exists and one of the given settings differs.
      requestBody:
        content: {application/json: {schema: {$ref: "#/components/schemas/Settings"}}}
      responses:
        "200":
          description: The log already existed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Log"}}}
        "201":
          description: The log was created.
          content: {application/json: {schema: {$ref: "#/components/schemas/Log"}}}
        default: {$ref: "#/components/responses/Problem"}
    patch:
      operationId: alterLog
      summary: Change the given settings of a log or topic, or raise its number of partitions
      requestBody:
        required: true
        content: {application/json: {schema: {$ref: "#/components/schemas/Settings"}}}
      responses:
        "200":
          description: The log after the change.
          content: {application/json: {schema: {$ref: "#/components/schemas/Log"}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteLog
      summary: Delete a log or topic, and its records
      responses:
        "204": {description: The log no longer exists.}
        default: {$ref: "#/components/responses/Problem"}

  /v1/records/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    post:
      operationId: append
      summary: Append the body as one record, or each of its lines as a record
      description: A generated client encodes every body as JSON, so it should use `appendBatch` for more than one record.
      parameters:
        - $ref: "#/components/parameters/defaultKey"
        - name: format
          in: query
          schema: {type: string, enum: [raw, json, jsonl, records]}
          description: >-
            `raw` is one record of any bytes, `json` is one JSON value, `jsonl` has a JSON value on each line, and `records` has a
            `Record` on each line. The default follows from Content-Type, and is never `records`.
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expectedOffset"
        - $ref: "#/components/parameters/logId"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/expectedKeyOffset"
        - $ref: "#/components/parameters/expectedKeyLog"
        - $ref: "#/components/parameters/writerEpoch"
        - $ref: "#/components/parameters/traceparent"
      requestBody:
        required: true
        content:
          application/json: {schema: {}}
          application/x-ndjson: {schema: {type: string}}
          "*/*": {schema: {type: string, format: binary}}
      responses:
        "200":
          description: The records are durable on a majority.
          content: {application/json: {schema: {$ref: "#/components/schemas/Receipt"}}}
        default: {$ref: "#/components/responses/Problem"}
    get:
      operationId: read
      summary: Read records, by default from the start of the log
      parameters:
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/last"
        - $ref: "#/components/parameters/time"
        - $ref: "#/components/parameters/startCursor"
        - $ref: "#/components/parameters/position"
        - $ref: "#/components/parameters/filterKey"
        - $ref: "#/components/parameters/keyPrefix"
        - $ref: "#/components/parameters/filterHeader"
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 100000, default: 1000}}
        - name: wait_ms
          in: query
          schema: {type: integer, minimum: 0, maximum: 60000}
          description: If there is no record yet, wait this long for one.
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: A page, which may end before the limit. Continue at its `position` until it is `at_end`.
          content: {application/json: {schema: {$ref: "#/components/schemas/Page"}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: trim
      summary: Delete the records before an offset or a time
      parameters:
        - {name: before, in: query, schema: {$ref: "#/components/schemas/Count"}, description: The first offset to keep.}
        - {name: before_time, in: query, schema: {type: string, format: date-time}, description: Keep what was appended from then on.}
      responses:
        "200":
          description: The log after the change.
          content: {application/json: {schema: {$ref: "#/components/schemas/Log"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/batches/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    post:
      operationId: appendBatch
      summary: Append an array of records, all or none
      parameters:
        - $ref: "#/components/parameters/defaultKey"
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/expectedOffset"
        - $ref: "#/components/parameters/logId"
        - $ref: "#/components/parameters/ifMatch"
        - $ref: "#/components/parameters/expectedKeyOffset"
        - $ref: "#/components/parameters/expectedKeyLog"
        - $ref: "#/components/parameters/writerEpoch"
        - $ref: "#/components/parameters/traceparent"
      requestBody:
        required: true
        content: {application/json: {schema: {type: array, items: {$ref: "#/components/schemas/NewRecord"}}}}
      responses:
        "200":
          description: The records are durable on a majority.
          content: {application/json: {schema: {$ref: "#/components/schemas/Receipt"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/hooks/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    post:
      operationId: deliverWebHook
      summary: Append the body unchanged, with the headers and keys that the settings of the log select
      description: >-
        The query may have any further parameters. A request with a challenge where `webhook_challenge` looks for one is a handshake, and
        appends nothing. A handshake may also use GET, HEAD or OPTIONS.
      parameters:
        - {name: access_token, in: query, schema: {type: string}, description: The token of a client with only the permission `webhook`.}
        - $ref: "#/components/parameters/idempotencyKey"
        - $ref: "#/components/parameters/traceparent"
      requestBody:
        content: {"*/*": {schema: {type: string, format: binary}}}
      responses:
        "200":
          description: The record is durable on a majority, and `webhook_response` selects the body. A handshake gets its challenge as plain text.
          content:
            application/json: {schema: {$ref: "#/components/schemas/Receipt"}}
            text/plain: {schema: {type: string}}
            text/xml: {schema: {type: string}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/offsets/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    get:
      operationId: findOffsets
      summary: Find the first record that was appended at or after a time
      parameters:
        - {name: time, in: query, required: true, schema: {type: string, format: date-time}}
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: The place of that record, or the end.
          content: {application/json: {schema: {$ref: "#/components/schemas/Place"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/tail/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    get:
      operationId: tail
      summary: Follow a log as server-sent events, by default from its end
      parameters:
        - $ref: "#/components/parameters/from"
        - $ref: "#/components/parameters/last"
        - $ref: "#/components/parameters/time"
        - $ref: "#/components/parameters/startCursor"
        - $ref: "#/components/parameters/position"
        - $ref: "#/components/parameters/filterKey"
        - $ref: "#/components/parameters/keyPrefix"
        - $ref: "#/components/parameters/filterHeader"
        - {name: Last-Event-ID, in: header, schema: {type: string}, description: Continue after this event. Overrides the query.}
        - {name: last_event_id, in: query, schema: {type: string}, description: "Like the header, for a new EventSource."}
        - {name: access_token, in: query, schema: {type: string}, description: A JWT that expires within 15 minutes.}
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: >-
            The event `start`, and then a `message` with a `Record` for each record. The last event is `end` if the log is sealed, or
            `problem` with a `Problem`. With `Accept: text/event-stream`, a `problem` event also replaces the statuses 429 and 503.
          content: {text/event-stream: {schema: {type: string}}}
        "204":
          description: The log is sealed, and has no record after the given event.
        default: {$ref: "#/components/responses/Problem"}

  /v1/keys/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    get:
      operationId: getKey
      summary: Get the newest record of a key in a log that is compacted or indexes its keys
      parameters:
        - {name: key, in: query, required: true, schema: {type: string}}
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: The record. An absent or deleted key is the error `key_not_found`. Both have the key's version as their `ETag`.
          content: {application/json: {schema: {$ref: "#/components/schemas/Record"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/history/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
    get:
      operationId: readHistory
      summary: Read the records of one key in the order of their appends
      description: The log or topic must have the setting `index_keys`. Give at most one of `last`, `after` and `position`. The page that reaches the newest record has the key's version as its `ETag`.
      parameters:
        - {name: key, in: query, required: true, schema: {type: string}}
        - {name: last, in: query, schema: {$ref: "#/components/schemas/Count"}, description: Start this many records of the key before the end.}
        - {name: after, in: query, schema: {$ref: "#/components/schemas/Count"}, description: Start after the record of the key at this offset.}
        - {name: after_log, in: query, schema: {type: string}, description: "In a topic, the partition of that record."}
        - $ref: "#/components/parameters/position"
        - {name: order, in: query, schema: {type: string, enum: [oldest, newest]}, description: Which record comes first; `oldest` by default.}
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 10000}, description: "1,000 by default. A page also ends at 1 MiB."}
        - {name: wait_ms, in: query, schema: {type: integer, minimum: 0, maximum: 60000}, description: How long to wait if there is no record yet.}
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: A page of the history. It has no offsets.
          content: {application/json: {schema: {$ref: "#/components/schemas/Page"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/cursors/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
      - {name: cursor, in: query, required: true, schema: {type: string}}
    get:
      operationId: getCursor
      summary: Get a cursor
      parameters:
        - $ref: "#/components/parameters/consistency"
      responses:
        "200":
          description: The cursor.
          content: {application/json: {schema: {$ref: "#/components/schemas/Cursor"}}}
        default: {$ref: "#/components/responses/Problem"}
    put:
      operationId: commitCursor
      summary: Create or move a cursor
      parameters:
        - {name: offset, in: query, schema: {$ref: "#/components/schemas/Count"}, description: The next offset to read.}
        - {name: position, in: query, schema: {type: string}, description: "Instead of `offset`, the `position` of a page."}
        - $ref: "#/components/parameters/expectedCursor"
        - $ref: "#/components/parameters/logId"
      responses:
        "204": {description: The cursor is at the offset.}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: removeCursor
      summary: Remove a cursor
      parameters:
        - $ref: "#/components/parameters/expectedCursor"
        - $ref: "#/components/parameters/logId"
      responses:
        "204": {description: The cursor no longer exists.}
        default: {$ref: "#/components/responses/Problem"}

  /v1/queues/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
      - $ref: "#/components/parameters/queue"
    put:
      operationId: configureQueue
      summary: Create a queue and its dead-letter log, or change the given settings
      parameters:
        - {name: lock_ms, in: query, schema: {$ref: "#/components/schemas/Count"}, description: How long a job stays locked; 30 s at first.}
        - {name: max_attempts, in: query, schema: {$ref: "#/components/schemas/Count"}, description: Deliveries of a job; 5 at first.}
        - {name: backoff_ms, in: query, schema: {$ref: "#/components/schemas/Count"}, description: The delay after a first release; 1 s at first.}
        - {name: delay_ms, in: query, schema: {$ref: "#/components/schemas/Count"}, description: How old a record must be to be delivered.}
        - {name: dead_letter_log, in: query, schema: {type: string}, description: "At first, the name of the log and `.dead-letters`."}
        - {name: paused, in: query, schema: {type: boolean}, description: "Whether takes get no jobs. Alone, it does not create the queue."}
        - {name: keep_unfinished, in: query, schema: {type: boolean}, description: Whether retention waits for unfinished jobs.}
        - {name: start, in: query, schema: {type: string, enum: [first, end]}, description: Where a new queue begins; `first` by default.}
      responses:
        "200":
          description: The queue.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobQueue"}}}
        default: {$ref: "#/components/responses/Problem"}
    get:
      operationId: describeQueue
      summary: Get the settings and the counts of a queue
      responses:
        "200":
          description: The queue.
          content: {application/json: {schema: {$ref: "#/components/schemas/JobQueue"}}}
        default: {$ref: "#/components/responses/Problem"}
    delete:
      operationId: deleteQueue
      summary: Delete a queue that has no locked job
      responses:
        "204": {description: The queue no longer exists. The records and the dead letters stay.}
        default: {$ref: "#/components/responses/Problem"}

  /v1/jobs/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
      - $ref: "#/components/parameters/queue"
    post:
      operationId: takeJobs
      summary: Lock jobs of a queue
      parameters:
        - {name: limit, in: query, schema: {type: integer, minimum: 1, maximum: 1000, default: 1}}
        - {name: lock_ms, in: query, schema: {$ref: "#/components/schemas/Count"}, description: Instead of the lock of the queue.}
        - {name: wait_ms, in: query, schema: {type: integer, minimum: 0, maximum: 60000}, description: How long to wait for the first job.}
        - {name: Idempotency-Key, in: header, schema: {type: string}, description: A repeat gets the same jobs while they are locked.}
      responses:
        "200":
          description: The jobs, which may be none.
          content: {application/json: {schema: {$ref: "#/components/schemas/Jobs"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/settlements/{log}:
    parameters:
      - $ref: "#/components/parameters/log"
      - $ref: "#/components/parameters/queue"
    post:
      operationId: settleJobs
      summary: Settle jobs and append their result, all or nothing
      parameters:
        - {name: receipt, in: query, schema: {type: string}, description: "One receipt, or several with commas between them. Without this parameter, the body begins with up to 1,000 receipts, one on each line, and a result follows after an empty line."}
        - {name: outcome, in: query, schema: {type: string, enum: [ack, release, return, extend, reject]}, description: "`ack` by default. `return` gives a job back without using an attempt."}
        - {name: delay_ms, in: query, schema: {$ref: "#/components/schemas/Count"}, description: "With `release`, instead of the back-off, or with `return`."}
        - {name: lock_ms, in: query, schema: {$ref: "#/components/schemas/Count"}, description: "With `extend`, instead of the queue's lock."}
        - {name: error, in: query, schema: {type: string}, description: "With `release` or `reject`, why the job has failed."}
        - {name: result_log, in: query, schema: {type: string}, description: "With `ack`, the log or topic that gets the body."}
        - {name: key, in: query, schema: {type: string}, description: The key of the result.}
        - {name: format, in: query, schema: {type: string, enum: [raw, json, jsonl, records]}, description: As for an append.}
        - {name: traceparent, in: header, schema: {type: string}}
      requestBody:
        content: {text/plain: {schema: {type: string}}}
      responses:
        "200":
          description: The jobs are settled. If a receipt is no longer valid, the status is 409 and nothing was changed.
          content: {application/json: {schema: {$ref: "#/components/schemas/Settled"}}}
        default: {$ref: "#/components/responses/Problem"}

  /v1/openapi.yaml:
    get:
      operationId: getOpenapi
      summary: Get this file
      responses:
        "200":
          description: This file.
          content: {application/yaml: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Problem"}

  /readyz:
    get:
      operationId: getReadiness
      summary: Tell a load balancer whether this node should get requests
      security: []
      responses:
        "200":
          description: The node is ready. Otherwise the status is 503.
          content: {text/plain: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Problem"}

components:
  securitySchemes:
    token: {type: http, scheme: bearer}
    password: {type: http, scheme: basic}

  parameters:
    queue: {name: queue, in: query, required: true, schema: {type: string}}
    log: {name: log, in: path, required: true, schema: {type: string}, description: Slashes in the name may be escaped or not.}
    from: {name: from, in: query, schema: {$ref: "#/components/schemas/Count"}, description: Start at this offset.}
    last: {name: last, in: query, schema: {$ref: "#/components/schemas/Count"}, description: Start this many records before the end of each log.}
    idempotencyKey:
      name: Idempotency-Key
      in: header
      schema: {type: string}
      description: A repeat within the log's window appends nothing, and returns the first offsets.
    expectedOffset:
      name: Walnut-Expected-Offset
      in: header
      schema: {$ref: "#/components/schemas/Count"}
      description: Append only if the log ends at this offset.
    ifMatch:
      name: If-Match
      in: header
      schema: {type: string}
      description: The `ETag` of a get or a history, or several with commas. Append only if none of their keys has been written since.
    expectedKeyOffset:
      name: Walnut-Expected-Key-Offset
      in: header
      schema: {type: string, pattern: "^([0-9]+|absent)$"}
      description: Append only if the newest record of the parameter `key` has this offset, or if that key is absent.
    expectedKeyLog:
      name: Walnut-Expected-Key-Log
      in: header
      schema: {type: string}
      description: For a topic, the partition in which the key must have that offset. It is the field `log` of the record.
    writerEpoch:
      name: Walnut-Writer-Epoch
      in: header
      schema: {$ref: "#/components/schemas/Count"}
      description: Append only if no writer has used a higher epoch.
    traceparent: {name: traceparent, in: header, schema: {type: string}, description: The W3C trace context.}
    defaultKey: {name: key, in: query, schema: {type: string}, description: The key of each record that has none of its own.}
    time: {name: time, in: query, schema: {type: string, format: date-time}, description: Start at the first record appended from then on.}
    position: {name: position, in: query, schema: {type: string}, description: Start at the `position` of an earlier response.}
    filterKey: {name: key, in: query, schema: {type: string}, description: Only records with this key.}
    keyPrefix: {name: key_prefix, in: query, schema: {type: string}, description: Only records whose keys begin with this.}
    filterHeader: {name: header, in: query, schema: {type: string}, description: "Only records with this header, as NAME=VALUE."}
    startCursor: {name: cursor, in: query, schema: {type: string}, description: Start at this cursor. The cursor does not move.}
    logId:
      name: Walnut-Log-Id
      in: header
      schema: {type: integer, format: int64, minimum: 1}
      description: Goes with Walnut-Expected-Offset. The log or partition must have this id, or the request gets 404.
    expectedCursor:
      name: Walnut-Expected-Offset
      in: header
      schema: {$ref: "#/components/schemas/Count"}
      description: Change the cursor only if it is at this offset.
    consistency:
      name: consistency
      in: query
      schema: {type: string, enum: [linearizable, committed], default: linearizable}
      description: With `committed`, the response may lack the newest changes, and usually needs no leader.

  responses:
    Problem:
      description: An error. The statuses 429 and 503 come with a Retry-After header.
      content: {application/problem+json: {schema: {$ref: "#/components/schemas/Problem"}}}

  schemas:
    Count: {type: integer, format: int64, minimum: 0}
    Record:
      type: object
      description: Bytes that are not UTF-8 are in the field whose name ends with `_base64`.
      required: [offset, timestamp]
      properties:
        log: {type: string, readOnly: true, description: The partition of a record of a topic.}
        offset: {type: integer, format: int64, readOnly: true}
        timestamp: {type: string, format: date-time, readOnly: true, description: When the record was appended.}
        key: {type: string}
        key_base64: {type: string, format: byte}
        value: {type: string, description: "An append also accepts other JSON values except null, and stores their text."}
        value_base64: {type: string, format: byte}
        delete: {type: boolean, description: Whether the record deletes its key.}
        time: {type: string, format: date-time, description: The time that the writer gave the record.}
        ttl_ms: {$ref: "#/components/schemas/Count"}
        headers:
          type: array
          items: {$ref: "#/components/schemas/RecordHeader"}
    NewRecord:
      type: object
      description: It needs a value, unless it is a delete.
      properties:
        key: {type: string}
        key_base64: {type: string, format: byte}
        value: {type: string, description: "An append also accepts other JSON values except null, and stores their text."}
        value_base64: {type: string, format: byte}
        delete: {type: boolean, description: Whether the record deletes its key.}
        time: {type: string, format: date-time, description: The time that the writer gave the record.}
        ttl_ms: {$ref: "#/components/schemas/Count"}
        headers:
          type: array
          items: {$ref: "#/components/schemas/RecordHeader"}
    RecordHeader:
      type: object
      required: [name]
      properties:
        name: {type: string}
        value: {type: string}
        value_base64: {type: string, format: byte}
    Receipt:
      type: object
      description: It has offsets of its own if all records are in one log.
      required: [duplicate]
      properties:
        first_offset: {$ref: "#/components/schemas/Count"}
        next_offset: {$ref: "#/components/schemas/Count"}
        timestamp: {type: string, format: date-time}
        duplicate: {type: boolean, description: Whether an earlier request with this Idempotency-Key appended the records.}
        batches:
          type: array
          description: For a topic, the records of each partition.
          items:
            type: object
            required: [log, first_offset, next_offset]
            properties:
              log: {type: string}
              first_offset: {$ref: "#/components/schemas/Count"}
              next_offset: {$ref: "#/components/schemas/Count"}
    Page:
      type: object
      description: It has offsets unless the topic has several partitions.
      required: [records]
      properties:
        records: {type: array, items: {$ref: "#/components/schemas/Record"}}
        next_offset: {$ref: "#/components/schemas/Count"}
        end_offset: {$ref: "#/components/schemas/Count"}
        position: {type: string, description: Where the next read or a cursor continues.}
        at_end: {type: boolean, description: Whether no record follows the position.}
    Place:
      type: object
      required: [position]
      properties:
        offset: {type: integer, format: int64, description: Absent if the topic has several partitions.}
        position: {type: string}
    Cursor:
      type: object
      required: [name, lag]
      properties:
        position: {type: string}
        name: {type: string}
        offset: {$ref: "#/components/schemas/Count"}
        lag: {$ref: "#/components/schemas/Count"}
    Log:
      type: object
      description: A topic has `partitions` and `logs` in place of offsets, a writer epoch and cursors.
      required: [name, id, record_count, sealed]
      properties:
        name: {type: string}
        id: {$ref: "#/components/schemas/Count"}
        start_offset: {$ref: "#/components/schemas/Count"}
        end_offset: {$ref: "#/components/schemas/Count"}
        stable_offset: {type: integer, format: int64, description: Where readers stop. Below `end_offset` while a Kafka transaction is open.}
        record_count: {$ref: "#/components/schemas/Count"}
        sealed: {type: boolean}
        bytes: {$ref: "#/components/schemas/Count"}
        writer_epoch: {$ref: "#/components/schemas/Count"}
        settings: {$ref: "#/components/schemas/Settings"}
        cursors: {type: array, items: {$ref: "#/components/schemas/Cursor"}}
        created: {type: string, format: date-time}
        last_append: {type: string, format: date-time, nullable: true}
        partitions: {type: integer, description: Absent or 0 for a single log.}
        logs: {type: array, items: {$ref: "#/components/schemas/Log"}, description: The first 1000 partitions.}
        declared: {type: boolean, description: False for numbered logs that are no topic.}
        differing_settings: {type: array, items: {type: string}, description: The settings on which the partitions disagree.}
        groups:
          type: array
          items:
            type: object
            required: [name, lag]
            properties:
              name: {type: string}
              lag: {$ref: "#/components/schemas/Count"}
    JobQueue:
      type: object
      description: For a topic, the counts are the sums over its partitions.
      required: [queue, depth]
      properties:
        queue: {type: string}
        lock_ms: {$ref: "#/components/schemas/Count"}
        max_attempts: {$ref: "#/components/schemas/Count"}
        backoff_ms: {$ref: "#/components/schemas/Count"}
        delay_ms: {$ref: "#/components/schemas/Count"}
        dead_letter_log: {type: string}
        paused: {type: boolean}
        keep_unfinished: {type: boolean}
        depth: {$ref: "#/components/schemas/Count"}
        oldest_ms: {$ref: "#/components/schemas/Count"}
        locked: {$ref: "#/components/schemas/Count"}
        retrying: {$ref: "#/components/schemas/Count"}
        scheduled: {$ref: "#/components/schemas/Count"}
        dead_pending: {$ref: "#/components/schemas/Count"}
        redeliveries: {$ref: "#/components/schemas/Count"}
        dead_letters: {$ref: "#/components/schemas/Count"}
        trimmed: {$ref: "#/components/schemas/Count"}
    Jobs:
      type: object
      required: [jobs]
      properties:
        jobs: {type: array, items: {$ref: "#/components/schemas/Job"}}
    Job:
      type: object
      description: A record, with the fields of its delivery.
      required: [receipt, attempt, lock_ms, log, offset, timestamp]
      properties:
        receipt: {type: string}
        attempt: {$ref: "#/components/schemas/Count"}
        lock_ms: {$ref: "#/components/schemas/Count"}
        last_error: {type: string}
        log: {type: string, readOnly: true, description: The partition of a record of a topic.}
        offset: {type: integer, format: int64, readOnly: true}
        timestamp: {type: string, format: date-time, readOnly: true, description: When the record was appended.}
        key: {type: string}
        key_base64: {type: string, format: byte}
        value: {type: string, description: "An append also accepts other JSON values except null, and stores their text."}
        value_base64: {type: string, format: byte}
        delete: {type: boolean, description: Whether the record deletes its key.}
        time: {type: string, format: date-time, description: The time that the writer gave the record.}
        ttl_ms: {$ref: "#/components/schemas/Count"}
        headers:
          type: array
          items: {$ref: "#/components/schemas/RecordHeader"}
    Settled:
      type: object
      required: [results]
      properties:
        results:
          type: array
          items:
            type: object
            properties:
              log: {type: string}
              first_offset: {$ref: "#/components/schemas/Count"}
              next_offset: {$ref: "#/components/schemas/Count"}
    LogList:
      type: object
      required: [logs]
      properties:
        logs: {type: array, items: {$ref: "#/components/schemas/Log"}}
        next_after: {type: string, description: Absent on the last page.}
    Settings:
      type: object
      description: 0 stands for the default, which for a limit is none.
      properties:
        compact_by_key: {type: boolean}
        index_keys: {type: boolean}
        compression: {type: string, enum: [none, lz4, zstd]}
        max_age_ms: {$ref: "#/components/schemas/Count"}
        max_records: {$ref: "#/components/schemas/Count"}
        max_bytes: {$ref: "#/components/schemas/Count"}
        idle_seal_ms: {$ref: "#/components/schemas/Count"}
        keep_deletes_ms: {$ref: "#/components/schemas/Count"}
        max_record_bytes: {$ref: "#/components/schemas/Count"}
        max_bytes_per_second: {$ref: "#/components/schemas/Count"}
        max_appends_per_second: {$ref: "#/components/schemas/Count"}
        min_compaction_lag_ms: {$ref: "#/components/schemas/Count"}
        keep_local_ms: {$ref: "#/components/schemas/Count"}
        keep_local_bytes: {$ref: "#/components/schemas/Count"}
        idempotency_window_ms: {$ref: "#/components/schemas/Count"}
        webhook_headers: {type: string, description: "The request headers that a web hook keeps, separated by commas. `:path` keeps the path and the query."}
        webhook_key: {type: string, description: "The sources of its key, each `header:NAME`, `query:NAME`, `form:NAME` or `json:/POINTER`."}
        webhook_idempotency_key: {type: string, description: The sources of the id by which a second delivery is recognised.}
        webhook_challenge: {type: string, description: The sources of the challenge that a handshake gets back.}
        webhook_response: {type: string, description: "The response to a stored delivery: `receipt` (the default), `empty` or `twiml`."}
        partitions: {type: integer, minimum: 1, maximum: 100000, writeOnly: true}
    Problem:
      type: object
      required: [status, title, code, detail, may_have_been_applied]
      properties:
        status: {type: integer}
        title: {type: string}
        code: {type: string, description: "The kind of error, such as `log_not_found`."}
        detail: {type: string}
        may_have_been_applied: {type: boolean, description: "If false, the request has changed nothing."}
        retry_after_ms: {$ref: "#/components/schemas/Count"}
        start_offset: {$ref: "#/components/schemas/Count"}
        end_offset: {$ref: "#/components/schemas/Count"}
        cursor_offset: {type: integer, format: int64}
        key_offset: {type: integer, format: int64, description: "For `key_mismatch`, unless the key is absent."}
        current_epoch: {$ref: "#/components/schemas/Count"}
