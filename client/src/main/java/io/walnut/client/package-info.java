/**
 * The Java client of a Walnut cluster. Start at {@link io.walnut.client.Walnut}.
 *
 * <p>With {@code import io.walnut.client.*}, also import {@code io.walnut.client.Record} by its full name, because {@code
 * java.lang} has a class of that name too.
 *
 * <h2>For maintainers</h2>
 *
 * <p>The implementation is in this one package so that it can be package-private. Its classes form these groups:
 *
 * <dl>
 *   <dt>Append
 *   <dd>{@code AppendPipeline} sends the batches of one producer to one log and retries them, over one {@code AppendCall} at a time.
 *       {@code PendingBatches} assigns their sequence numbers. {@code OpenPipelines} holds the pipelines of a client. {@code Appender}
 *       gathers records into batches, which {@code BatchEncoder} encodes. {@code AtomicAppends} appends to several logs at once, and
 *       {@code AppendAttempts} resolves an unknown outcome.
 *   <dt>Read
 *   <dd>{@code LogReader} iterates over what {@code RecordFetcher} fetches through a {@code MessageStream}. {@code BatchCodec} verifies
 *       the checksums, and {@code ReceivedRecords} the offsets. {@code ReadBalancer} chooses the node, {@code TailHeartbeats} detects a
 *       silent one, and {@code RecordSubscription} adapts a reader to {@code Flow}.
 *   <dt>Routing and retries
 *   <dd>{@code Router} chooses the node for a call, with the help of {@code MemberDiscovery} and {@code LeaderSearch}. {@code
 *       RetryingCaller} makes unary calls, such as those of {@code AdminCalls}, and {@code RetrySchedule} times the attempts. {@code
 *       Transport} holds the connections, and {@code ClientErrors} creates all exceptions. {@code ClusterAccess} bundles what the calls
 *       of one client share.
 *   <dt>Workers
 *   <dd>{@code Worker} processes each of its logs in a {@code LeasedLog}. {@code WorkerRoster} determines its share of the logs.
 *   <dt>TLS and tokens
 *   <dd>{@code Dialer} opens connections with the settings in {@code Tls}. {@code TlsContext} and {@code NodeTrustManager} do the
 *       handshake and explain its failures. {@code AccessToken} adds the token to each call, and {@code CredentialFiles} reloads
 *       certificates and tokens.
 * </dl>
 */
@NullMarked
package io.walnut.client;

import org.jspecify.annotations.NullMarked;
