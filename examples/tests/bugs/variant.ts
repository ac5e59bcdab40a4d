// Each program in this folder has a bug and its fix. `BUGGY=1` switches the bugs on.

export const isBuggy = process.env.BUGGY === '1'
