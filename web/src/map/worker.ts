/** The worker that runs layout.ts. It answers each request with an Arrangement. */
import { arrange } from "./layout";
import type { Layout, Sketch } from "./places";

onmessage = ({ data: [layout, sketch] }: MessageEvent<[Layout, Sketch]>) => postMessage(arrange(layout, sketch));
