// Replaces a file so that a crash or a power cut leaves either the old or the new content.

import { open, rename, writeFile } from 'node:fs/promises'
import { dirname } from 'node:path'

export async function replaceFile(path: string, text: string, mode = 0o600): Promise<void> {
  await writeFile(`${path}.new`, text, { flush: true, mode })
  await rename(`${path}.new`, path)
  await using directory = await open(dirname(path))
  await directory.sync()
}
