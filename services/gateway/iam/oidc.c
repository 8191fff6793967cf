#include "iam/oidc.h"

#include "api/value.h"
#include "base/encode.h"
#include "base/mem.h"
#include "base/proxy.h"

/* ---- settings and discovery ------------------------------------------------------------------ */

static bool is_plain_text(const char *text)
{
	for (; *text != '\0'; text++)
		if ((uint8_t)*text <= ' ' || (uint8_t)*text >= 0x7f || *text == '#')
			return false;
	return true;
}

/* Plain HTTP would show the client's secret and the tokens to the network, so only loopback may use it. */
static bool is_safe_url(const char *text, bool loopback_too)
{
	struct pk_url url;

	if (!is_plain_text(text) || !pk_url_parse(text, &url) || url.login.len > 0)
		return false;
	return url.https || (url.http && loopback_too &&
			     (strcmp(url.host, "127.0.0.1") == 0 || strcmp(url.host, "::1") == 0 ||
			      strcmp(url.host, "localhost") == 0));
}

static bool is_origin(const char *text)
{
	struct pk_url url;

	return is_safe_url(text, false) && pk_url_parse(text, &url) &&
	       (strcmp(url.path, "") == 0 || strcmp(url.path, "/") == 0);
}

int oidc_check_provider(const json_t *provider, struct pk_err *err)
{
	const char *issuer = value_str(provider, "issuer");

	if (!is_safe_url(issuer, true) || strchr(issuer, '?') != NULL)
		return pk_err_set(
			err, PK_EINVAL,
			"The issuer must be an address such as https://login.example.com; "
			"http:// works only on loopback");
	if (strstr(issuer, "/.well-known/") != NULL)
		return pk_err_set(err, PK_EINVAL, "Give the issuer without /.well-known/...");
	if (*value_str(provider, "client_id") == '\0')
		return pk_err_set(err, PK_EINVAL,
				  "client_id is missing: register the cluster with the provider");
	if (value_at(provider, "base_url") != NULL && !is_origin(value_str(provider, "base_url")))
		return pk_err_set(err, PK_EINVAL,
				  "base_url must be the gateway's address without a path, such as "
				  "https://paddock.example.com:9443");
	if (value_at(provider, "proxy") != NULL &&
	    (!pk_proxy_is_valid(value_str(provider, "proxy")) || !is_safe_url(issuer, false)))
		return pk_err_set(err, PK_EINVAL,
				  "A proxy is written " PK_PROXY_FORM
				  ", and needs an issuer with https://");
	if (value_at(provider, "emails") != NULL && !value_is(provider, "emails", "verified") &&
	    !value_is(provider, "emails", "trusted"))
		return pk_err_set(err, PK_EINVAL, "emails is verified or trusted, or is left out");
	return 0;
}

/* Returns the length of the text without its last slashes. */
static int unslashed(const char *text)
{
	size_t len = strlen(text);

	while (len > 0 && text[len - 1] == '/')
		len--;
	return (int)len;
}

char *oidc_discovery_url(const json_t *provider)
{
	const char *issuer = value_str(provider, "issuer");

	return pk_asprintf("%.*s/.well-known/openid-configuration", unslashed(issuer), issuer);
}

int oidc_check_discovery(const json_t *provider, const json_t *discovery, struct pk_err *err)
{
	static const char *const endpoints[] = { "authorization_endpoint", "token_endpoint",
						 "jwks_uri", "userinfo_endpoint" };
	const char *issuer = value_str(provider, "issuer");
	const json_t *algorithms = value_at(discovery, "id_token_signing_alg_values_supported");

	if (!value_is(discovery, "issuer", issuer))
		return pk_err_set(
			err, PK_EPROTO,
			"the provider calls itself '%.200s': give exactly that as the issuer",
			value_str(discovery, "issuer"));
	for (size_t i = 0; i < PK_COUNT(endpoints); i++) {
		bool is_optional = i + 1 == PK_COUNT(endpoints);

		if ((!is_optional || value_at(discovery, endpoints[i]) != NULL) &&
		    !is_safe_url(value_str(discovery, endpoints[i]), !is_safe_url(issuer, false)))
			return pk_err_set(err, PK_EPROTO,
					  "the provider's %s is missing or not HTTPS",
					  endpoints[i]);
	}
	if (algorithms != NULL && !value_lists(algorithms, "RS256") &&
	    !value_lists(algorithms, "ES256"))
		return pk_err_set(err, PK_EPROTO,
				  "the provider signs with neither RS256 nor ES256");
	return 0;
}

/* ---- requests -------------------------------------------------------------------------------- */

static void add_parameter(struct pk_buf *out, const char *name, const char *value)
{
	pk_buf_printf(out, "&%s=", name);
	pk_percent_encode(value, PK_PERCENT_UNRESERVED, out);
}

static void add_scopes(const json_t *provider, const json_t *discovery, struct pk_buf *out)
{
	const char *scopes = value_text(provider, "scopes");
	bool groups = value_count(provider, "groups") > 0 &&
		      value_lists(value_at(discovery, "scopes_supported"), "groups");

	if (scopes == NULL)
		scopes = groups ? "openid email profile groups" : "openid email profile";
	add_parameter(out, "scope", scopes);
	if (strstr(scopes, "openid") == NULL)
		pk_buf_add_str(out, "%20openid");
}

static char *take_text(struct pk_buf *text)
{
	char *copy = pk_strdup(pk_buf_str(text));

	pk_buf_release(text);
	return copy;
}

char *oidc_authorization_url(const json_t *provider, const json_t *discovery, const json_t *flow,
			     const char *challenge)
{
	const char *endpoint = value_str(discovery, "authorization_endpoint");
	struct pk_buf url = PK_BUF_INIT;

	pk_buf_printf(&url, "%s%cresponse_type=code&code_challenge_method=S256", endpoint,
		      strchr(endpoint, '?') != NULL ? '&' : '?');
	add_parameter(&url, "code_challenge", challenge);
	add_parameter(&url, "client_id", value_str(provider, "client_id"));
	add_parameter(&url, "redirect_uri", value_str(flow, "redirect_uri"));
	add_parameter(&url, "state", value_str(flow, "state"));
	add_parameter(&url, "nonce", value_str(flow, "nonce"));
	add_scopes(provider, discovery, &url);
	return take_text(&url);
}

char *oidc_token_request(const json_t *provider, const json_t *discovery, const json_t *flow,
			 const char *code, struct pk_buf *form)
{
	const json_t *methods = value_at(discovery, "token_endpoint_auth_methods_supported");
	const char *secret = value_text(provider, "client_secret");
	struct pk_buf pair = PK_BUF_INIT;

	pk_buf_add_str(form, "grant_type=authorization_code");
	add_parameter(form, "code", code);
	add_parameter(form, "redirect_uri", value_str(flow, "redirect_uri"));
	add_parameter(form, "code_verifier", value_str(flow, "verifier"));
	if (secret == NULL || (methods != NULL && !value_lists(methods, "client_secret_basic"))) {
		add_parameter(form, "client_id", value_str(provider, "client_id"));
		if (secret != NULL)
			add_parameter(form, "client_secret", secret);
		return NULL;
	}
	/* RFC 6749, section 2.3.1: both parts are encoded as in a form. */
	pk_percent_encode(value_str(provider, "client_id"), PK_PERCENT_UNRESERVED, &pair);
	pk_buf_add_str(&pair, ":");
	pk_percent_encode(secret, PK_PERCENT_UNRESERVED, &pair);
	char *authorization = pk_basic_authorization(pk_buf_bytes(&pair));

	pk_buf_release(&pair);
	return authorization;
}

/* ---- the ID token ---------------------------------------------------------------------------- */

bool oidc_key_fits(const json_t *jwk, const json_t *header)
{
	const char *algorithm = value_str(header, "alg"), *key_id = value_text(header, "kid");

	return value_is(jwk, "kty", strcmp(algorithm, "RS256") == 0 ? "RSA" : "EC") &&
	       strcmp(value_text_or(jwk, "use", "sig"), "sig") == 0 &&
	       strcmp(value_text_or(jwk, "alg", algorithm), algorithm) == 0 &&
	       (key_id == NULL || value_is(jwk, "kid", key_id));
}

static bool is_for_us(const json_t *claims, const char *client)
{
	bool is_named = value_is(claims, "aud", client) ||
			value_lists(value_at(claims, "aud"), client);

	return is_named && (value_at(claims, "azp") != NULL ? value_is(claims, "azp", client)
							    : value_count(claims, "aud") <= 1);
}

int oidc_check_claims(const json_t *provider, const json_t *flow, const json_t *claims,
		      int64_t now_s, struct pk_err *err)
{
	size_t subject_bytes = strlen(value_str(claims, "sub"));

	if (!value_is(claims, "iss", value_str(provider, "issuer")))
		return pk_err_set(err, PK_EAUTH, "the ID token is from another issuer");
	if (!is_for_us(claims, value_str(provider, "client_id")))
		return pk_err_set(err, PK_EAUTH, "the ID token is for another client");
	if (!value_is(claims, "nonce", value_str(flow, "nonce")))
		return pk_err_set(err, PK_EAUTH, "the ID token belongs to another login");
	if (json_number_value(value_at(claims, "exp")) < (double)(now_s - OIDC_SKEW_S) ||
	    json_number_value(value_at(claims, "nbf")) > (double)(now_s + OIDC_SKEW_S))
		return pk_err_set(err, PK_EAUTH,
				  "the ID token is not valid now: check the gateway's clock");
	if (subject_bytes == 0 || subject_bytes > SUBJECT_BYTES_MAX)
		return pk_err_set(err, PK_EAUTH, "the ID token has no usable subject");
	return 0;
}
