// npm run suite -- platforms [--download] [NAME...]: the tarball on arm64, musl and Windows, and
// the container image. A part that cannot run fails; the full tier skips it instead.

import { scopedDirectory } from '@klamm/base/fixture'
import { Argument, Command } from 'commander'
import { download } from './downloads.ts'
import { testImage } from './image.ts'
import { onArm64, onMusl, onWindows } from './machines.ts'
import { needs, obstacleOf, type PartName } from './needs.ts'

const parts: Readonly<Record<PartName, (directory: string) => Promise<void>>> = {
  arm64: onArm64,
  musl: onMusl,
  windows: onWindows,
  image: testImage,
}

const program = new Command('platforms')
  .description('runs the tarball on other platforms, and the steps of the Dockerfile')
  .addArgument(new Argument('[parts...]', 'default: all').choices(Object.keys(parts)))
  .option('--download', 'only download what the parts need')
  .parse()

for (const name of (program.args.length > 0 ? program.args : Object.keys(parts)) as PartName[]) {
  const startMs = performance.now()
  try {
    for (const each of needs[name].downloads) download(each)
    if (program.opts().download) continue
    const obstacle = obstacleOf(name)
    if (obstacle !== undefined) throw new Error(obstacle)
    using directory = scopedDirectory()
    await parts[name](directory.path)
    console.log(`${name}: ok in ${Math.round((performance.now() - startMs) / 1_000)} s`)
  } catch (error) {
    console.error(`${name}: failed`, error)
    process.exitCode = 1
  }
}
