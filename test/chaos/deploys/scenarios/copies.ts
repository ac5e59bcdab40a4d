// Staging starts from snapshots of the service's disks, with the same secret and backup URL. It has
// its own `join` and its own ledger, so a job that runs only there counts as lost.

import { execFileSync } from 'node:child_process'
import { mkdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { folderUrl } from '../../../integration/backup/folder-url.ts'
import { freePorts } from '../../../integration/free-ports.ts'
import { bundledCommand } from '../../../integration/package/bundled.ts'
import { type Instance, maxInstances, Platform } from '../platform.ts'

/** Copies of all three start beside their originals, and then one while its original is down. */
export async function copies(platform: Platform): Promise<void> {
  useBackup(platform)
  const originals = await platform.found(3)
  await using staging = await stagingOf(platform)
  const copied = originals.map(each => copyOf(each, platform, staging))
  await Promise.all(copied.map(each => staging.runToExit(each, {}, 4)))
  for (const { index } of copied) {
    const log = readFileSync(join(staging.directory, `${index}.log`), 'utf8')
    if (!log.includes('another instance has this id'))
      throw new Error(`copy ${index} was not refused`)
  }
  await platform.whenReporting(originals, 'its data directory is a copy')
  const [original, copy] = [originals.slice(2), copied.slice(2)]
  await platform.stop(original)
  for (const each of copy) staging.launch(each)
  await staging.whenReporting(copy, "refuses this broker's address")
  await platform.start(original)
}

/** The copy of a single instance starts twice, and outlives it. The service is then restored. */
export async function copiedBackup(platform: Platform): Promise<void> {
  const url = useBackup(platform)
  platform.env = { ...platform.env, KLAMM_BROKER_JOIN: undefined, KLAMM_BROKER_EXPECT: undefined }
  const originals = await platform.found(1)
  await using staging = await stagingOf(platform)
  const copied = originals.map(each => copyOf(each, platform, staging))
  for (const isOriginalUp of [true, false]) {
    await staging.start(copied)
    await staging.whenReporting(copied, 'runs on a copy')
    if (isOriginalUp) {
      await platform.whenReporting(originals, 'was refused')
      await platform.remove(originals)
    }
    // It cannot make a last point.
    await staging.stop(copied, 1)
  }
  const restored = platform.newInstance()
  const args = [bundledCommand, 'restore', url, '--data', restored.dataDirectory]
  execFileSync(process.execPath, args, { stdio: 'pipe' })
  await platform.start([restored])
}

function useBackup(platform: Platform): string {
  const url = folderUrl(platform.directory, 'backup')
  platform.env = { KLAMM_BROKER_BACKUP_URL: url, KLAMM_BROKER_BACKUP_INTERVAL_MS: '2000' }
  return url
}

async function stagingOf(platform: Platform): Promise<Platform> {
  const directory = join(platform.directory, 'staging')
  mkdirSync(directory)
  const staging = new Platform({
    directory,
    firstPort: await freePorts(maxInstances),
    storedBytes: 0,
  })
  staging.env = platform.env
  return staging
}

function copyOf(original: Instance, platform: Platform, staging: Platform): Instance {
  const copy = staging.newInstance()
  platform.snapshot(original, copy)
  return copy
}
