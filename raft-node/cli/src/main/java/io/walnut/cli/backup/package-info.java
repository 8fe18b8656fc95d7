/**
 * {@code walnut backup ...}, and the reading of backups for {@code walnut restore}. See docs/operate/backup.md.
 *
 * <pre>
 *   node -- client port -- BackupRun -- Archive -- ObjectStore (directory or S3)
 *                                          |
 *                                       Restore -- RestoredMember
 * </pre>
 *
 * <p>The command pulls the data, so nodes hold no credentials for backups and write to no path that a caller names. The price is that
 * all data passes through the machine that runs the command.
 *
 * <p>Files are stored as blocks named by their SHA-256, because members use the same names for different segments, and repairs
 * and the cleaner rewrite them. Blocks of 4 MiB bound the memory and need no multipart uploads. To avoid reading unchanged
 * segments, the node describes each file by a hash of its length, modification time, header and trailer.
 */
@NullMarked
package io.walnut.cli.backup;

import org.jspecify.annotations.NullMarked;
