// Explains why a broker cannot start on a full volume.

/** A suffix for the error's message. Empty for other errors. LMDB's have only the system's text. */
export function fullDiskAdvice(error: unknown): string {
  if (!/ENOSPC|EDQUOT|no space left|quota exceeded/i.test(`${error}`)) return ''
  return (
    '. The volume of the data directory is full, or out of inodes or quota: enlarge it, or delete ' +
    'other files on it, and start again. Delete nothing inside the data directory'
  )
}
