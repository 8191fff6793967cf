// Reads the body of a POST /api/v2/spans with the model of OpenZipkin's own library, and prints the spans in the
// form of tests/lab/collector.py.
package main

import (
	"encoding/json"
	"log"
	"os"

	"github.com/openzipkin/zipkin-go/model"
)

func main() {
	var spans []model.SpanModel
	if err := json.NewDecoder(os.Stdin).Decode(&spans); err != nil {
		log.Fatal(err)
	}
	out := json.NewEncoder(os.Stdout)
	for _, s := range spans {
		parent := ""
		if s.ParentID != nil {
			parent = s.ParentID.String()
		}
		failure, host := s.Tags["error"], s.Tags["host.name"]
		for _, key := range []string{"error", "host.name", "service.version"} {
			delete(s.Tags, key)
		}
		err := out.Encode(map[string]interface{}{
			"trace": s.TraceID.String(), "id": s.ID.String(), "parent": parent, "name": s.Name,
			"service": s.LocalEndpoint.ServiceName, "host": host, "kind": s.Kind,
			"start_us": s.Timestamp.UnixMicro(), "duration_us": s.Duration.Microseconds(),
			"error": failure, "attributes": s.Tags,
		})
		if err != nil {
			log.Fatal(err)
		}
	}
}
