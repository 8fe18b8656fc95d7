/** Object stores, for archived records and for backups. Start at {@link io.walnut.node.objects.ObjectStores}. */
@NullMarked
package io.walnut.node.objects;

import org.jspecify.annotations.NullMarked;
