/**
 * Backups, restores and clones. All of this runs in the command line, not in a node. See docs/operate/backup.md.
 *
 * <pre>
 *   node -- client port -- BackupRun -- Archive -- Location (directory or S3)
 *                                          |
 *                                       Restore -- RestoredMember
 * </pre>
 */
@NullMarked
package io.walnut.cli.backup;

import org.jspecify.annotations.NullMarked;
