package programtest

import (
	"encoding/binary"
	"io"
	"net"
	"strings"

	"golang.org/x/net/dns/dnsmessage"
)

// Zone is the records of a small name server. Names have the dot at the end, and
// nothing else exists.
type Zone struct {
	Addresses map[string]string      // by name, IPv4
	Services  map[string][]SRVTarget // by the name of the service
}

// SRVTarget is where a service is served.
type SRVTarget struct {
	Host string
	Port uint16
}

// ServeNames answers questions over UDP and TCP until both are closed. It asks for
// the zone at each question.
func ServeNames(udp net.PacketConn, tcp net.Listener, of func() Zone) {
	go func() {
		packet := make([]byte, 4096)
		for {
			n, from, err := udp.ReadFrom(packet)
			if err != nil {
				return
			}
			if answer := of().answer(packet[:n]); answer != nil {
				_, _ = udp.WriteTo(answer, from) // the client asks again
			}
		}
	}()
	go func() {
		for {
			c, err := tcp.Accept()
			if err != nil {
				return
			}
			go answerStream(c, of)
		}
	}()
}

// answerStream answers the questions of one TCP connection, where the length of each
// message comes before it.
func answerStream(c net.Conn, of func() Zone) {
	defer c.Close()
	for {
		var size [2]byte
		if _, err := io.ReadFull(c, size[:]); err != nil {
			return
		}
		question := make([]byte, binary.BigEndian.Uint16(size[:]))
		if _, err := io.ReadFull(c, question); err != nil {
			return
		}
		answer := of().answer(question)
		if answer == nil {
			return
		}
		if _, err := c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(answer))), answer...)); err != nil {
			return
		}
	}
}

// answer packs the answer to a question; nil for a message that is not one.
func (z Zone) answer(message []byte) []byte {
	var m dnsmessage.Message
	if err := m.Unpack(message); err != nil || m.Response || len(m.Questions) != 1 {
		return nil
	}
	q := m.Questions[0]
	name := strings.ToLower(q.Name.String())
	address, named := z.Addresses[name]
	targets, served := z.Services[name]
	m.Response, m.Authoritative, m.RecursionAvailable = true, true, true
	m.Answers, m.Authorities, m.Additionals = nil, nil, nil
	if !named && !served {
		m.RCode = dnsmessage.RCodeNameError
	}
	head := func(of dnsmessage.Type) dnsmessage.ResourceHeader {
		return dnsmessage.ResourceHeader{Name: q.Name, Type: of, Class: dnsmessage.ClassINET, TTL: 1}
	}
	if named && q.Type == dnsmessage.TypeA {
		m.Answers = append(m.Answers, dnsmessage.Resource{
			Header: head(q.Type), Body: &dnsmessage.AResource{A: [4]byte(net.ParseIP(address).To4())},
		})
	}
	if q.Type == dnsmessage.TypeSRV {
		for _, to := range targets {
			m.Answers = append(m.Answers, dnsmessage.Resource{
				Header: head(q.Type), Body: &dnsmessage.SRVResource{Target: dnsmessage.MustNewName(to.Host), Port: to.Port},
			})
		}
	}
	packed, err := m.Pack()
	if err != nil {
		return nil
	}
	return packed
}
