/** Object stores, for archived records and for backups. Start at {@link io.walnut.node.objects.ObjectStores}.
 *
 * <pre>
 *   EncryptedObjectStore --+-- DirectoryObjectStore
 *            |             +-- S3ObjectStore -- AWS SDK -- AwsHttpClient
 *      EncryptionKeys (Tink)
 * </pre>
 *
 * <p>The AWS SDK and Tink are optional dependencies. Their classes are loaded only if the configuration needs them.
 */
@NullMarked
package io.walnut.node.objects;

import org.jspecify.annotations.NullMarked;
