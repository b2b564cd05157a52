// The thread that watches the disk of a nats-server (see disk-stall.ts).

import { parentPort, workerData } from 'node:worker_threads'
import { watchDisk } from './disk-stall.ts'

void watchDisk(workerData as string, (report) => parentPort?.postMessage(report))
