/** The fields that the forms of services and jobs share. */
import type { Schema } from "./schema";

export const resource = (title: string): Schema => ({ type: "number", title, minimum: 0 });

/** A variable is a text, or {"secret": NAME} with a name from SECRETS. */
export const ENVIRONMENT: Schema = {
  type: "object",
  title: "Environment",
  additionalProperties: { type: ["string", "object"] },
};

export const SECRETS: Schema = {
  type: "object",
  title: "Secrets",
  description: 'To put one into a variable, write {"secret": "NAME"} as its value in the JSON.',
  additionalProperties: { required: ["source"], properties: { source: { type: "string", title: "Stored secret" } } },
};

export const LABELS: Schema = { type: "object", title: "Labels", additionalProperties: { type: "string" } };
