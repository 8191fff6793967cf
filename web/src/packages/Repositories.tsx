/** The list of repositories. Only an admin of the cluster may change it. */
import { Act, Field, type Fields } from "../ui/Act";
import { usePolled } from "../ui/live";
import { Mark } from "../ui/Mark";
import { Pane } from "../ui/parts";
import { may } from "../ui/rights";
import { listRepositories, post, postSlow, type Repository } from "./api";

const REPOSITORIES_MS = 10_000;

const add = (field: Fields) => postSlow("package/repository/add", { name: field("name"), uri: field("uri") });

const Row = ({ repository: { name, uri, packages, error, warning } }: { repository: Repository }) => (
  <div>
    <div class="row">
      <Mark state={error ? "bad" : warning ? "warn" : packages === undefined ? "move" : "ok"} />
      <b>{name}</b>
      <span class="end">
        {may("administer") && (
          <Act label="Remove" confirm={`Remove ${name}`} run={() => post("package/repository/delete", { name })}>
            <p>Its packages leave the catalog. Those that are installed keep running, and can be rolled back.</p>
          </Act>
        )}
      </span>
    </div>
    <p class="dim prose">{[uri, error ?? warning].filter(Boolean).join("\n")}</p>
  </div>
);

export function Repositories() {
  const { data, error } = usePolled("repositories", listRepositories, REPOSITORIES_MS);
  const adding = may("administer") && (
    <Act label="Add" confirm="Add the repository" run={add}>
      <Field name="name" label="Name" />
      <Field name="uri" label="URL" />
      <p class="dim">
        An http, https or file URL. A file URL names a document or a directory on the gateways' machines.
      </p>
    </Act>
  );
  return (
    <Pane title="Repositories" aside={adding}>
      {data?.map((repository) => (
        <Row key={repository.name} repository={repository} />
      ))}
      {data?.length === 0 && <p>There is none. Paddock's own has the URL builtin:paddock.</p>}
      {error && <p class="bad">{error}</p>}
    </Pane>
  );
}
