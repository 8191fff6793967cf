#include "master/server/senders_io.h"

#include "base/log.h"
#include "master/master.h"
#include "mesosproto/libprocess.h"

#define LOGIN_PREFIX                                                                               \
	"mesos.internal.Authenticat" /* ...eMessage, ...ionStartMessage, ...ionStepMessage */

static const char *fault_of(const struct trust *t, const struct net_http_req *r, const char *from,
			    const char *name)
{
	bool is_agents = master_is_agent_message(name);
	enum trust_kind kind = trust_peer_of_request(t, r).kind;
	struct pid pid;

	if (kind != TRUST_KIND_AGENT && is_agents)
		return "it has no agent's certificate: start the agent with --security_dir";
	/* Messages carry no user's login, so a v0 driver must have a certificate with all rights. */
	if (kind != TRUST_KIND_AGENT)
		return kind == TRUST_KIND_ADMIN || kind == TRUST_KIND_SCHEDULER
			       ? NULL
			       : "a v0 driver needs an admin's certificate; users log in on the v1 "
				 "API";
	if (!is_agents && !pk_bytes_starts(pk_bytes_str(name), pk_bytes_str(LOGIN_PREFIX)))
		return "an agent may not send this message";
	if (pid_parse(&pid, pk_bytes_str(from), NULL) != 0 ||
	    !net_stream_peer_has_name(net_http_stream(r), pid.host))
		return "its certificate does not list this address: check the agent's --ip and "
		       "--advertise_ip";
	return NULL;
}

bool master_admits_sender(const struct trust *t, const struct net_http_req *r, const char *from,
			  const char *name)
{
	const char *fault = trust_enforces(t) ? fault_of(t, r, from, name) : NULL;

	if (fault != NULL)
		LOG_WARN("message.refused", "from=%s error=\"%s\"", from, fault);
	return fault == NULL;
}
