// Klamm's version, which stands only in the repository's top package.json. The build inlines it.

import manifest from '../../../../package.json' with { type: 'json' }

export const releaseVersion: string = manifest.version
