/** The way in, and the list of migrations. */
import { useState } from "preact/hooks";
import { Act, Field, type Fields } from "../ui/Act";
import { count } from "../ui/format";
import { messageOf, send } from "../ui/http";
import { Mark } from "../ui/Mark";
import { Head, Note, Pane } from "../ui/parts";
import { may } from "../ui/rights";
import { link } from "../ui/route";
import { API, markOf, nameOf, sentence, signIn } from "./store";
import type { Migration } from "./wire";

export function SignIn() {
  const [error, setError] = useState("");
  const submit = (form: HTMLFormElement) =>
    signIn((new FormData(form).get("token") as string).trim())
      .then(() => "The server does not know this token.", messageOf)
      .then(setError);
  return (
    <>
      <Head say="Migrations need a token." more="It is in the --token-file of zk-migrate serve." />
      <form
        class="sign-in row"
        onSubmit={(event) => {
          event.preventDefault();
          void submit(event.currentTarget);
        }}
      >
        <label>
          Token
          <input name="token" type="password" required />
        </label>
        <button class="main">Sign in</button>
      </form>
      {error && <Note state="bad">{error}</Note>}
    </>
  );
}

async function create(field: Fields): Promise<void> {
  const { migration_id } = await send<Migration>("POST", API, {
    name: field("name"),
    source: { zookeeper: field("source") },
    target: { zookeeper: field("target") },
  });
  location.hash = link("migrations", migration_id);
}

export function Migrations({ all }: { all: Migration[] }) {
  const running = all.filter((m) => m.status === "in_progress").length;
  return (
    <>
      <Head
        say={
          all.length === 0 ? "There is no migration yet." : `${count(all.length, "migration")}, ${running} under way.`
        }
        more={
          <>
            A whole Mesos cluster moves with <code>zk-migrate start --config=migration.yaml</code>.
          </>
        }
      >
        {may("administer") && (
          <Act main label="New migration" confirm="Create migration" run={create}>
            <p>Nothing is copied until you start it.</p>
            <Field name="name" label="Name" />
            <Field name="source" label="Source servers (host:port,host:port)" />
            <Field name="target" label="Target servers" />
          </Act>
        )}
      </Head>
      {all.length > 0 && (
        <Pane title="All migrations">
          {all.map((m) => (
            <p key={m.migration_id} class="row">
              <Mark state={markOf(m)} />
              <a href={link("migrations", m.migration_id)}>{nameOf(m)}</a>
              <span class="end dim">{sentence(m)}</span>
            </p>
          ))}
        </Pane>
      )}
    </>
  );
}
