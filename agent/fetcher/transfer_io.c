/* Downloads with libcurl, and copies of local files. */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include <curl/curl.h>

#include "base/bytes.h"
#include "base/mem.h"
#include "base/version.h"
#include "download/retry.h"
#include "fetcher/fetcher_impl.h"
#include "net/loop.h"

#define PROTOCOLS     "http,https,ftp,ftps"
#define REDIRECTS_MAX 20L
#define EMPTY_SHA256  "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
#define COPY_BYTES    (1 << 30)

int transfer_copy(int from, int to, struct pk_err *err)
{
	struct stat st;
	off_t offset = 0;
	ssize_t sent;

	if (fstat(from, &st) != 0 || !S_ISREG(st.st_mode))
		return pk_err_set(err, PK_EINVAL, "it is not a regular file");
	do
		sent = sendfile(to, from, &offset, COPY_BYTES);
	while (sent > 0);
	if (sent < 0 || fchmod(to, (st.st_mode & 0755) | S_IRUSR | S_IWUSR) != 0)
		return pk_err_sys(err, errno, "copy");
	return 0;
}

struct sink {
	CURL *curl;
	const struct s3_request *s3; /* NULL: another kind of URL */
	int fd, error;
	int64_t bytes;
	bool begun;        /* the body of this attempt has begun */
	bool has_answered; /* the server has answered in some attempt */
	char *version;     /* owns the ETag or the date that lets a download be resumed, or NULL */
};

/* Returns owned: the strong ETag or else the modification date, or NULL. A weak ETag does not
 * promise the same bytes. */
static char *version_of(CURL *curl)
{
	struct curl_header *field;

	if (curl_easy_header(curl, "ETag", 0, CURLH_HEADER, -1, &field) == CURLHE_OK)
		return field->value[0] == '"' ? pk_strdup(field->value) : NULL;
	return curl_easy_header(curl, "Last-Modified", 0, CURLH_HEADER, -1, &field) == CURLHE_OK
		       ? pk_strdup(field->value)
		       : NULL;
}

/* Empties the file, unless the answer is the rest of it. */
static void begin_body(struct sink *sink)
{
	long status = 0;

	sink->begun = true;
	curl_easy_getinfo(sink->curl, CURLINFO_RESPONSE_CODE, &status);
	if (status == 206)
		return;
	if (sink->bytes > 0 && (ftruncate(sink->fd, 0) != 0 || lseek(sink->fd, 0, SEEK_SET) != 0))
		sink->error = errno;
	sink->bytes = 0;
	free(sink->version);
	sink->version = version_of(sink->curl);
}

static size_t on_data(char *data, size_t size, size_t count, void *owner)
{
	struct sink *sink = owner;
	size_t done = 0;

	if (!sink->begun)
		begin_body(sink);
	while (done < size * count && sink->error == 0) {
		ssize_t written = write(sink->fd, data + done, size * count - done);

		if (written < 0)
			sink->error = errno;
		else
			done += (size_t)written;
	}
	sink->bytes += (int64_t)done;
	return done;
}

static void configure(CURL *curl, const char *url, int64_t stall_ms)
{
	const char *authorities = getenv("SSL_CERT_FILE");
	struct pk_buf encoded = PK_BUF_INIT;

	for (const char *c = url; *c != 0; c++) /* libcurl refuses the blanks that browsers take */
		pk_buf_add_bytes(&encoded, *c == ' ' ? pk_bytes_str("%20") : pk_bytes(c, 1));
	curl_easy_setopt(curl, CURLOPT_URL, pk_buf_str(&encoded));
	curl_easy_setopt(curl, CURLOPT_PROTOCOLS_STR, PROTOCOLS);
	curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 1L);
	curl_easy_setopt(curl, CURLOPT_MAXREDIRS, REDIRECTS_MAX);
	curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
	curl_easy_setopt(curl, CURLOPT_USERAGENT, PK_VERSIONED("paddock-fetcher/", ""));
	curl_easy_setopt(curl, CURLOPT_CONNECTTIMEOUT_MS, (long)stall_ms);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_LIMIT, 1L);
	curl_easy_setopt(curl, CURLOPT_LOW_SPEED_TIME, (long)(stall_ms + 999) / 1000);
	if (authorities != NULL)
		curl_easy_setopt(curl, CURLOPT_CAINFO, authorities);
	pk_buf_release(&encoded);
}

/* A redirect is not followed, because a signature holds for one host and a token must reach no other. */
static void configure_s3(CURL *curl, const struct s3_request *s3)
{
	curl_easy_setopt(curl, CURLOPT_PATH_AS_IS, 1L);
	if (s3->key_id == NULL)
		return;
	char *scope = pk_asprintf("aws:amz:%s:s3", s3->region);

	curl_easy_setopt(curl, CURLOPT_FOLLOWLOCATION, 0L);
	curl_easy_setopt(curl, CURLOPT_AWS_SIGV4, scope);
	curl_easy_setopt(curl, CURLOPT_USERNAME, s3->key_id);
	curl_easy_setopt(curl, CURLOPT_PASSWORD, s3->secret);
	free(scope);
}

static void add_field(struct curl_slist **fields, const char *name, const char *value)
{
	char *field = pk_asprintf("%s: %s", name, value);

	*fields = curl_slist_append(*fields, field);
	PK_ASSERT(*fields != NULL);
	free(field);
}

/* With If-Range, a file that has changed in the meantime is sent whole. S3 has only If-Match, and refuses. */
static CURLcode attempt(struct sink *sink)
{
	const struct s3_request *s3 = sink->s3;
	struct curl_slist *fields = NULL;
	char range[32] = "";

	if (sink->bytes > 0 && sink->version != NULL && (s3 == NULL || sink->version[0] == '"')) {
		add_field(&fields, s3 != NULL ? "If-Match" : "If-Range", sink->version);
		snprintf(range, sizeof(range), "%lld-", (long long)sink->bytes);
	}
	if (s3 != NULL && s3->key_id != NULL)
		add_field(&fields, "x-amz-content-sha256", EMPTY_SHA256);
	if (s3 != NULL && s3->token != NULL)
		add_field(&fields, "x-amz-security-token", s3->token);
	curl_easy_setopt(sink->curl, CURLOPT_HTTPHEADER, fields);
	curl_easy_setopt(sink->curl, CURLOPT_RANGE, *range != 0 ? range : NULL);
	sink->begun = false;
	CURLcode code = curl_easy_perform(sink->curl);

	curl_slist_free_all(fields);
	if (code == CURLE_OK && !sink->begun) /* the file is empty */
		begin_body(sink);
	return code;
}

/*
 * Returns how long the failure may last, or -1 if another attempt is of no use. Only a server that
 * says that it is busy, or that has gone away after it had answered, is waited for.
 */
static int64_t patience_ms(struct sink *sink, CURLcode code, int64_t stall_ms)
{
	long status = 0;

	curl_easy_getinfo(sink->curl, CURLINFO_RESPONSE_CODE, &status);
	sink->has_answered |= status != 0;
	switch (code) {
	case CURLE_HTTP_RETURNED_ERROR:
		if (status == 408 || status == 429 || (status >= 502 && status <= 504))
			return stall_ms;
		return status >= 500 ? 0 : -1;
	case CURLE_COULDNT_CONNECT:
	case CURLE_COULDNT_RESOLVE_HOST:
		return sink->has_answered ? stall_ms : 0;
	case CURLE_PARTIAL_FILE:
	case CURLE_GOT_NOTHING:
	case CURLE_RECV_ERROR:
	case CURLE_SEND_ERROR:
	case CURLE_SSL_CONNECT_ERROR:
	case CURLE_HTTP2:
	case CURLE_HTTP2_STREAM:
		return 0;
	default:
		return -1;
	}
}

/* Waits before the next attempt. Returns false if there is to be none. */
static bool wait_to_retry(struct sink *sink, struct retry *retry, int64_t patience,
			  struct pk_err *err)
{
	curl_off_t after_s = 0;

	if (patience < 0)
		return false;
	curl_easy_getinfo(sink->curl, CURLINFO_RETRY_AFTER, &after_s);
	struct retry_failure failure = { net_now_fresh_us() / 1000, sink->bytes, patience,
					 (after_s < INT32_MAX ? after_s : INT32_MAX) * 1000 };
	int64_t pause_ms = retry_pause_ms(retry, failure, err);

	if (pause_ms >= 0)
		poll(NULL, 0, (int)pause_ms);
	return pause_ms >= 0;
}

/* Returns the code of a download from S3 that libcurl has ended with `rc`. A redirect is a refusal too. */
static int judge_s3(const struct sink *sink, int rc, struct pk_err *err)
{
	long status = 0;

	curl_easy_getinfo(sink->curl, CURLINFO_RESPONSE_CODE, &status);
	const char *advice = s3_advice(sink->s3, status);

	return advice != NULL ? pk_err_set(err, PK_EIO, "S3 answered %ld: %s", status, advice) : rc;
}

static int download(const struct uri_plan *p, int64_t stall_ms, int to, struct pk_err *err)
{
	char problem[CURL_ERROR_SIZE] = "";
	struct sink sink = { .curl = curl_easy_init(),
			     .s3 = p->transport == TRANSPORT_S3 ? &p->s3 : NULL,
			     .fd = to };
	struct retry retry;
	CURLcode code;

	if (sink.curl == NULL)
		return pk_err_set(err, PK_EIO, "libcurl cannot be initialized");
	configure(sink.curl, sink.s3 != NULL ? sink.s3->url : p->source, stall_ms);
	if (sink.s3 != NULL)
		configure_s3(sink.curl, sink.s3);
	curl_easy_setopt(sink.curl, CURLOPT_ERRORBUFFER, problem);
	curl_easy_setopt(sink.curl, CURLOPT_WRITEFUNCTION, on_data);
	curl_easy_setopt(sink.curl, CURLOPT_WRITEDATA, &sink);
	retry_init(&retry, (uint64_t)net_now_fresh_us());
	while ((code = attempt(&sink)) != CURLE_OK && sink.error == 0) {
		pk_err_set(err, PK_EIO, "%s", *problem != 0 ? problem : curl_easy_strerror(code));
		if (!wait_to_retry(&sink, &retry, patience_ms(&sink, code, stall_ms), err))
			break;
	}
	int rc = code == CURLE_OK ? 0 : PK_EIO;

	if (sink.s3 != NULL)
		rc = judge_s3(&sink, rc, err);
	curl_easy_cleanup(sink.curl);
	free(sink.version);
	if (sink.error != 0)
		return pk_err_sys(err, sink.error, "write");
	return rc;
}

int transfer(const struct uri_plan *p, int64_t stall_ms, int to, struct pk_err *err)
{
	if (p->transport == TRANSPORT_HADOOP)
		return hadoop_download(p, stall_ms, to, err);
	if (p->transport != TRANSPORT_FILE)
		return download(p, stall_ms, to, err);
	int from = open(p->source, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
	if (from < 0)
		return pk_err_sys(err, errno, "open");
	int rc = transfer_copy(from, to, err);
	close(from);
	return rc;
}
