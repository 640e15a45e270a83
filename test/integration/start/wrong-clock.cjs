// A preload for each thread: the clock is ahead by the ms in the file CLOCK_FILE.
const { readFileSync } = require('node:fs')

const { now } = Date
Date.trueNow = now
Date.now = () => now() + Number(readFileSync(process.env.CLOCK_FILE, 'utf8'))
