// How a backup watches and delays the partitions that this broker leads.

export interface BackupHooks<Partition> {
  /** False during a cut, after which the backup calls `Partition.resumeCommits`. */
  mayCommit(partition: Partition): boolean
  /** Called when the leader epoch, the high watermark or the log start offset has changed. */
  changed(partition: Partition): void
}

/** Keeps a log as it was at a cut, until it has been read for the upload. */
export interface LogPin {
  /** True if the records before `offset` must stay for now. The pin then deletes them later. */
  defers(offset: number): boolean
  readonly released: Promise<void>
}
