#!/usr/bin/env node
/** The `vivarium` executable. The build leaves it apart, because the bundler merges fewer files beside an `await`. */
import { runInProcess } from './process.ts'

await runInProcess()
