// Build 2 adds jobs that build 1 cannot decode. It replaces two of three instances and is rolled
// back, so that build 1 works behind its jobs. Then a corrected build 3 is deployed.

import type { Platform } from '../platform.ts'

export async function twoBuilds(platform: Platform): Promise<void> {
  platform.env = { BUILD: '1' }
  const instances = await platform.found(3)
  const deploy = async (build: number, places: readonly number[]): Promise<void> => {
    platform.env = { ...platform.env, BUILD: `${build}` }
    for (const instance of instances.filter((_, i) => places.includes(i))) {
      await platform.stop([instance])
      await platform.start([instance])
    }
  }
  await deploy(2, [0, 1])
  await deploy(1, [0, 1])
  await platform.whenWorkingBehindNewerJobs()
  await deploy(3, [0, 1, 2])
}
