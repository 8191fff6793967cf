/*
 * paddock admission show and set: the policy that says who may run what.
 */
#include "base/file.h"
#include "base/mem.h"
#include "cli/files_io.h"
#include "cli/gateway_io.h"
#include "yamldoc/yaml_doc.h"

#define TARGET       "/paddock/v1/admission"
#define CA_BYTES_MAX (128u << 10)

static int ask(struct remote *r, const char *method, const json_t *body, json_t **answer)
{
	int rc = remote_gateway(
		r, &(struct request){ .method = method, .target = TARGET, .json = body }, answer);

	if (r->status == 404)
		return pk_err_set(
			&r->err, PK_ESTATE,
			"this cluster is not secure, so it has no admission policy: paddock up "
			"--secure and paddock cluster init make a secure cluster");
	return rc;
}

int cmd_admission_show(struct remote *r)
{
	json_auto_t *policy = NULL;
	int rc = ask(r, "GET", NULL, &policy);

	if (rc == 0)
		doc_print(policy);
	return rc;
}

/* The cluster needs the certificate's text. A person names its file, relative to the policy's. */
static int include_ca(json_t *policy, const char *policy_file, struct pk_err *err)
{
	const char *ca = value_text(policy, "webhook.ca"), *slash = strrchr(policy_file, '/');
	pk_buf_auto_t text = PK_BUF_INIT;

	if (ca == NULL || strstr(ca, "-----BEGIN") != NULL)
		return 0;
	int prefix = *ca != '/' && slash != NULL ? (int)(slash + 1 - policy_file) : 0;
	pk_text_auto_t *path = pk_asprintf("%.*s%s", prefix, policy_file, ca);

	if (pk_file_read(path, CA_BYTES_MAX, &text, err) != 0)
		return pk_err_wrap(err, "webhook.ca");
	if (strstr(pk_buf_str(&text), "PRIVATE KEY") != NULL)
		return pk_err_set(
			err, PK_ESTATE,
			"webhook.ca: %s contains a key: name a file with only the certificate",
			path);
	json_object_set_new(value_at(policy, "webhook"), "ca", value_string(pk_buf_str(&text)));
	return 0;
}

static json_t *parse_policy(struct pk_bytes text, struct pk_err *err)
{
	return yaml_doc_parse_texts(text, (const char *[]){ "privileged", "extraMemory", NULL },
				    err);
}

int cmd_admission_set(struct remote *r)
{
	const char *file = r->cli->args.items[0];
	json_auto_t *policy = file_read_with(file, parse_policy, &r->err), *answer = NULL;

	if (policy == NULL || include_ca(policy, file, &r->err) != 0)
		return PK_ESTATE;
	if (!json_is_object(policy))
		return pk_err_set(
			&r->err, PK_ESTATE,
			"%s is no policy: it needs keys such as rules, or {} for the default",
			file);
	int rc = ask(r, "PUT", policy, &answer);
	doc_note_faults(answer);
	if (rc == 0 && r->cli->set.json)
		doc_print(answer);
	else if (rc == 0)
		cli_say("the admission policy is set; it applies to new definitions, and running "
			"apps are not affected");
	return rc;
}
