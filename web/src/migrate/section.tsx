/** The pages of migrations. */
import { link } from "../ui/route";
import { matching, type Section } from "../ui/section";
import { MigrationPage } from "./Migration";
import { Migrations, SignIn } from "./Migrations";
import { connect, locked, markOf, migrations, nameOf } from "./store";

const all = () => migrations.value ?? [];

export const section: Section = {
  connect,
  ready: () => locked.value || migrations.value !== undefined,
  pages: [
    {
      path: "migrations",
      title: "Migrations",
      List: () => (locked.value ? <SignIn /> : <Migrations all={all()} />),
      Detail: ({ ids: [id = ""] }) => (locked.value ? <SignIn /> : <MigrationPage id={id} />),
      trouble: () => all().some((m) => ["warn", "bad"].includes(markOf(m))),
    },
  ],
  search: (terms) =>
    Promise.resolve(
      matching(
        terms,
        all().map((m) => ({ kind: "migration", name: nameOf(m), href: link("migrations", m.migration_id) })),
      ),
    ),
};
