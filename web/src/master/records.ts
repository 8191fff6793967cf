/** Splits a stream in Mesos's RecordIO format: each record follows its length in bytes and a line end. */

const LINE_END = 10;
const RECORD_BYTES_MAX = 16 << 20;
const LENGTH_DIGITS_MAX = 20;

export class RecordReader {
  private rest = new Uint8Array();
  private readonly decoder = new TextDecoder();

  /** Returns the records that this piece completes. Throws if the stream is not RecordIO. */
  add(piece: Uint8Array): string[] {
    const records: string[] = [];
    let bytes = new Uint8Array(this.rest.length + piece.length);
    bytes.set(this.rest);
    bytes.set(piece, this.rest.length);
    for (;;) {
      const start = bytes.indexOf(LINE_END) + 1;
      if (start === 0 && bytes.length <= LENGTH_DIGITS_MAX) break;
      const digits = this.decoder.decode(bytes.subarray(0, Math.max(start - 1, 0)));
      if (!/^\d+$/.test(digits) || Number(digits) > RECORD_BYTES_MAX) throw new Error("The answer is not RecordIO.");
      const end = start + Number(digits);
      if (end > bytes.length) break;
      records.push(this.decoder.decode(bytes.subarray(start, end)));
      bytes = bytes.subarray(end);
    }
    this.rest = bytes;
    return records;
  }
}
