/** `import url from "./layout.ts?worker"` bundles that file alone, for `new Worker(url, { type: "module" })`. */
declare module "*?worker" {
  const url: string;
  export default url;
}
