/** Scope's controls, and the pipes that some of them answer with. */
import { send } from "../ui/http";
import { socketUrl } from "../ui/place";
import { api, segments } from "./api";
import type { ControlAnswer } from "./wire";

/** One control of one node. */
export interface Call {
  probe: string;
  node: string;
  control: string;
}

export const runControl = ({ probe, node, control }: Call, args: Record<string, string> = {}) =>
  send<ControlAnswer | undefined>("POST", api(segments("control", probe, node, control)), args);

export interface Pipe {
  answer: ControlAnswer;
  send: (input: Uint8Array) => void;
  close: () => void;
}

/**
 * Runs the control unless its answer is given, and connects to its pipe. `onEnd` is called once unless the caller closes
 * the pipe first; `cleanly` tells the end of the program from a broken connection.
 */
export async function openPipe(
  call: Call,
  given: ControlAnswer | undefined,
  onOutput: (output: Uint8Array) => void,
  onEnd: (cleanly: boolean) => void,
): Promise<Pipe> {
  const answer = given ?? (await runControl(call));
  if (!answer?.pipe) throw new Error("The control gave no output.");
  const path = segments("pipe", answer.pipe);
  const socket = new WebSocket(socketUrl("scope", `api/${path}`));
  const early: Uint8Array[] = [];
  socket.binaryType = "arraybuffer";
  socket.onopen = () => early.splice(0).forEach((input) => socket.send(input));
  socket.onmessage = ({ data }: MessageEvent<ArrayBuffer | string>) =>
    onOutput(typeof data === "string" ? new TextEncoder().encode(data) : new Uint8Array(data));
  socket.onclose = ({ wasClean }) => onEnd(wasClean);
  return {
    answer,
    send(input) {
      if (socket.readyState === WebSocket.CONNECTING) early.push(input);
      else if (socket.readyState === WebSocket.OPEN) socket.send(input);
    },
    close() {
      socket.onclose = socket.onmessage = null;
      // If this request fails, the app still closes the pipe once it has been unused for a minute.
      if (socket.readyState !== WebSocket.CLOSED) send("DELETE", api(path)).catch(() => undefined);
      socket.close();
    },
  };
}
