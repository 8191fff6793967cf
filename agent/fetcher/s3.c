#include "fetcher/s3.h"

#include <ctype.h>
#include <strings.h>

#include "base/encode.h"
#include "base/mem.h"
#include "base/text.h"

#define DEFAULT_REGION  "us-east-1"
#define LOWER_AND_DIGIT "abcdefghijklmnopqrstuvwxyz0123456789"
#define NAME_BYTES      "ABCDEFGHIJKLMNOPQRSTUVWXYZ" LOWER_AND_DIGIT "._-"

/* Returns owned: the value without the blanks around it, which a secret from a file often has; or NULL
 * if nothing is left. */
static char *trimmed(struct pk_bytes value)
{
	value = pk_text_trim(value);
	return value.len > 0 ? pk_strndup((const char *)value.data, value.len) : NULL;
}

/* Returns owned: the value of the task's variable, or NULL. The last one of that name counts. */
static char *task_variable(const Mesos__Environment *task, const char *name)
{
	for (size_t i = task != NULL ? task->n_variables : 0; i-- > 0;) {
		const Mesos__Environment__Variable *v = task->variables[i];

		if (strcmp(v->name, name) != 0)
			continue;
		if (v->secret != NULL && v->secret->value != NULL)
			return trimmed(
				pk_bytes(v->secret->value->data.data, v->secret->value->data.len));
		return v->value != NULL ? trimmed(pk_bytes_str(v->value)) : NULL;
	}
	return NULL;
}

static char *agent_variable(char *const *agent, const char *name)
{
	size_t len = strlen(name);

	for (; *agent != NULL; agent++)
		if (strncmp(*agent, name, len) == 0 && (*agent)[len] == '=')
			return trimmed(pk_bytes_str(*agent + len + 1));
	return NULL;
}

/* Returns owned: the task's value under either name, or else the agent's; or NULL. */
static char *setting(const Mesos__Environment *task, char *const *agent, const char *name,
		     const char *other_name)
{
	char *value = task_variable(task, name);

	value = value != NULL ? value : task_variable(task, other_name);
	value = value != NULL ? value : agent_variable(agent, name);
	return value != NULL ? value : agent_variable(agent, other_name);
}

static bool is_made_of(const char *text, const char *bytes)
{
	return *text != 0 && text[strspn(text, bytes)] == 0;
}

static bool is_one_word(const char *text)
{
	for (; text != NULL && *text != 0; text++)
		if (!isgraph((unsigned char)*text))
			return false;
	return true;
}

static int read_keys(struct s3_request *r, const Mesos__Environment *task, struct pk_err *err)
{
	r->key_id = task_variable(task, "AWS_ACCESS_KEY_ID");
	r->secret = task_variable(task, "AWS_SECRET_ACCESS_KEY");
	r->token = task_variable(task, "AWS_SESSION_TOKEN");
	if ((r->key_id == NULL) != (r->secret == NULL) || (r->token != NULL && r->key_id == NULL))
		return pk_err_set(err, PK_EINVAL,
				  "give the task both AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");
	if (!is_one_word(r->key_id) || !is_one_word(r->token))
		return pk_err_set(err, PK_EINVAL,
				  "AWS_ACCESS_KEY_ID and AWS_SESSION_TOKEN must each be one word");
	return 0;
}

/* Appends the URL of the bucket. An endpoint gets the bucket in the path, which needs no name in DNS. So
 * does a bucket whose name does not fit into the certificates of AWS. */
static int add_bucket(const struct s3_request *r, const char *endpoint, const char *bucket,
		      struct pk_buf *url, struct pk_err *err)
{
	const char *domain = strncmp(r->region, "cn-", 3) == 0 ? "amazonaws.com.cn"
							       : "amazonaws.com";

	if (endpoint == NULL && is_made_of(bucket, LOWER_AND_DIGIT "-")) {
		pk_buf_printf(url, "https://%s.s3.%s.%s", bucket, r->region, domain);
	} else if (endpoint == NULL) {
		pk_buf_printf(url, "https://s3.%s.%s/%s", r->region, domain, bucket);
	} else if ((strncasecmp(endpoint, "http://", 7) == 0 ||
		    strncasecmp(endpoint, "https://", 8) == 0) &&
		   isgraph((unsigned char)strstr(endpoint, "://")[3]) &&
		   strstr(endpoint, "://")[3] != '/' && is_one_word(endpoint) &&
		   strpbrk(endpoint, "?#@") == NULL) {
		size_t len = strlen(endpoint);

		pk_buf_printf(url, "%.*s/%s", (int)(len - (endpoint[len - 1] == '/')), endpoint,
			      bucket);
	} else {
		return pk_err_set(err, PK_EINVAL,
				  "AWS_ENDPOINT_URL must look like https://s3.example.com:9000");
	}
	return 0;
}

int s3_request_init(struct s3_request *r, const char *uri, const Mesos__Environment *task,
		    char *const *agent, struct pk_err *err)
{
	const char *authority = strstr(uri, "://") + 3, *key = authority + strcspn(authority, "/");
	char *bucket = pk_strndup(authority, (size_t)(key - authority));
	char *endpoint = setting(task, agent, "AWS_ENDPOINT_URL_S3", "AWS_ENDPOINT_URL");
	struct pk_buf url = PK_BUF_INIT;

	*r = (struct s3_request){ .region = setting(task, agent, "AWS_REGION",
						    "AWS_DEFAULT_REGION") };
	if (r->region == NULL)
		r->region = pk_strdup(DEFAULT_REGION);
	int rc = read_keys(r, task, err);

	if (rc == 0 && (!is_made_of(bucket, NAME_BYTES) || *bucket == '.' || *key == 0 ||
			key[strlen(key) - 1] == '/'))
		rc = pk_err_set(err, PK_EINVAL,
				"name one object, as in s3://BUCKET/KEY; its keys belong in the "
				"task's variables");
	if (rc == 0 && !is_made_of(r->region, NAME_BYTES))
		rc = pk_err_set(err, PK_EINVAL, "AWS_REGION must look like eu-west-1");
	if (rc == 0 && (rc = add_bucket(r, endpoint, bucket, &url, err)) == 0) {
		pk_percent_encode(key, PK_PERCENT_UNRESERVED "/", &url);
		r->url = pk_strdup(pk_buf_str(&url));
	}
	pk_buf_release(&url);
	free(endpoint);
	free(bucket);
	return rc;
}

void s3_request_release(struct s3_request *r)
{
	free(r->url);
	free(r->region);
	free(r->key_id);
	free(r->secret);
	free(r->token);
}

const char *s3_advice(const struct s3_request *r, long status)
{
	if (status == 403 && r->key_id == NULL)
		return "give the task AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY";
	if (status == 403)
		return "check the task's keys, their rights to the object, and the agent's clock";
	if (status == 404)
		return "the bucket or the object does not exist";
	if (status == 412)
		return "the object changed during the download";
	if (status / 100 == 3 || status == 400)
		return "check that AWS_REGION is the bucket's region";
	return NULL;
}
